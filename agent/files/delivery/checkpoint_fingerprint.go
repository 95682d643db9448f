package delivery

import (
	"crypto/sha256"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
)

// fingerprint returns a hash of the names, sizes and times of a file, or of everything in a directory. It is empty after an error.
func fingerprint(root *os.Root, name string) string {
	sum := sha256.New()
	if err := describeFiles(sum, root, name, "."); err != nil {
		return ""
	}
	return fmt.Sprintf("%x", sum.Sum(nil))
}

// describeFiles writes a line about the file at top/below, or about every file under it if it is a
// directory. It doesn't follow symbolic links.
func describeFiles(to io.Writer, root *os.Root, top, below string) error {
	name := filepath.Join(top, below)
	info, err := root.Lstat(name)
	if err != nil {
		return err
	}

	switch info.Mode().Type() {
	case fs.ModeDir:
		entries, err := os.ReadDir(filepath.Join(root.Name(), name))
		for i := 0; err == nil && i < len(entries); i++ {
			err = describeFiles(to, root, top, filepath.Join(below, entries[i].Name()))
		}
		return err
	case fs.ModeSymlink:
		target, err := root.Readlink(name)
		fmt.Fprintf(to, "%q %q\n", below, target)
		return err
	}

	fmt.Fprintf(to, "%q %d %d\n", below, info.Size(), info.ModTime().UnixNano())
	return nil
}
