package environment

import (
	"fmt"
	"io/fs"
	"os"
	"strconv"

	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/tree"
)

// seal puts the files of a setup that has succeeded aside, and makes the entry count. It returns their size.
func (c *Cache) seal(e *entry) (bytes int64, err error) {
	if st, err := os.Lstat(e.task()); err != nil || !st.IsDir() {
		return 0, &failure{text: "setup failed: it has removed its own directory"}
	}

	os.Chmod(e.task(), 0o700) // a read-only directory cannot move; an error: the next step fails
	if err := os.Rename(e.task(), e.files()); err != nil {
		return 0, fmt.Errorf("keep the files of the setup: %w", err)
	}

	bytes, err = measure(e.kept())
	if err == nil {
		err = c.writeMarker(e, bytes)
	}
	if err != nil {
		return 0, fmt.Errorf("keep the files of the setup: %w", err)
	}
	return bytes, nil
}

// writeMarker writes the marker after the files are on the disk. If a crash loses the rename, the setup runs again.
func (c *Cache) writeMarker(e *entry, bytes int64) error {
	syncEntry := func(*os.File) error {
		if c.cfg.Temporary {
			return nil
		}
		return syncFiles(e.dir)
	}

	text := strconv.FormatInt(bytes, 10) + "\n"
	return fsutil.WriteAtomically(e.marker(), []byte(text), fsutil.WriteOptions{Temp: e.marker() + ".new", Sync: syncEntry})
}

// measure returns the space that the files in a directory take. It lets their owner read them, since they are
// copied later.
func measure(dir string) (int64, error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return 0, err
	}
	defer root.Close()
	return measureRoot(root, tree.Links{})
}

func measureRoot(dir *os.Root, links tree.Links) (bytes int64, err error) {
	list, err := dir.Open(".")
	if err != nil {
		return 0, err
	}
	names, err := list.Readdirnames(-1)
	list.Close()
	if err != nil {
		return 0, err
	}

	for _, name := range names {
		n, err := measureFile(dir, name, links)
		if err != nil {
			return 0, err
		}
		bytes += n
	}
	return bytes, nil
}

func measureFile(dir *os.Root, name string, links tree.Links) (int64, error) {
	st, err := dir.Lstat(name)
	if err != nil {
		return 0, err
	}
	if first := links.First(st, name); first != "" {
		return 0, nil
	}

	if needed := readRights(st.Mode()); st.Mode()&needed != needed && os.Getuid() != 0 {
		dir.Chmod(name, st.Mode().Perm()|needed) // an error: reading it fails with the reason
	}
	if !st.IsDir() {
		return diskBytes(st), nil
	}

	sub, err := dir.OpenRoot(name)
	if err != nil {
		return 0, err
	}
	defer sub.Close()

	bytes, err := measureRoot(sub, links)
	return bytes + diskBytes(st), err
}

// readRights returns the permissions that the owner needs to read a file of this mode.
func readRights(mode fs.FileMode) fs.FileMode {
	switch mode.Type() {
	case 0:
		return 0o400
	case fs.ModeDir:
		return 0o500
	}
	return 0
}
