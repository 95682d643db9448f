package filetree

import (
	"io/fs"
	"time"
)

func (d *directory) setTime(name string, t time.Time) error {
	st, err := d.root.Lstat(name)
	if err != nil || st.Mode().Type() == fs.ModeSymlink {
		return err
	}
	return d.root.Chtimes(name, t, t)
}

// inode identifies a file. Hard links are not detected here.
type inode struct{ dev, ino uint64 }

func linked(fs.FileInfo) inode { return inode{} }

func linkCount(fs.FileInfo) uint64 { return 1 }
