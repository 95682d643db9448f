package dircache

import (
	"io/fs"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/filetree"
)

// size describes the contents of a directory.
type size struct {
	bytes int64 // on the disk
	files int64 // entries of any type, including directories
}

// measure returns the size of a directory. It also makes all files readable by their owner, since
// they may be copied later.
func measure(dir string) (s size, err error) {
	root, err := os.OpenRoot(dir)
	if err != nil {
		return s, err
	}
	defer root.Close()

	err = s.addDir(root, filetree.Links{})
	return s, err
}

func (s *size) addDir(dir *os.Root, links filetree.Links) error {
	list, err := dir.Open(".")
	if err != nil {
		return err
	}
	names, err := list.Readdirnames(-1)
	list.Close()
	if err != nil {
		return err
	}

	for _, name := range names {
		if err := s.addFile(dir, name, links); err != nil {
			return err
		}
	}
	return nil
}

func (s *size) addFile(dir *os.Root, name string, links filetree.Links) error {
	st, err := dir.Lstat(name)
	if err != nil {
		return err
	}

	s.files++
	if first := links.First(st, name); first != "" {
		return nil
	}
	s.bytes += diskBytes(st)

	if needed := readRights(st.Mode()); st.Mode()&needed != needed && os.Getuid() != 0 {
		dir.Chmod(name, st.Mode().Perm()|needed) // if this fails, reading the file reports the error
	}
	if !st.IsDir() {
		return nil
	}

	sub, err := dir.OpenRoot(name)
	if err != nil {
		return err
	}
	defer sub.Close()
	return s.addDir(sub, links)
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

// Usage returns the space that the readable part of a directory takes. It changes nothing.
func Usage(dir string) (bytes int64) {
	links := filetree.Links{}
	filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil {
			return nil
		}

		st, err := e.Info()
		if err != nil {
			return nil
		}
		if first := links.First(st, path); first == "" {
			bytes += diskBytes(st)
		}
		return nil
	})
	return bytes
}
