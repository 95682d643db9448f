//go:build unix

package filetree

import (
	"io/fs"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// setTime sets the modification time of a file in the directory, unless t is zero. It does
// not follow links.
func (d *directory) setTime(name string, t time.Time) error {
	ts, err := unix.TimeToTimespec(t)
	if err != nil || t.IsZero() {
		return nil // an error means that this system can't store that time
	}
	return unix.UtimesNanoAt(int(d.file.Fd()), name, []unix.Timespec{ts, ts}, unix.AT_SYMLINK_NOFOLLOW)
}

// inode identifies a file. All hard links to a file have the same inode.
type inode struct{ dev, ino uint64 }

// linked returns the inode of a file that has several hard links, and the zero inode for any other
// file.
func linked(st fs.FileInfo) inode {
	sys, ok := st.Sys().(*syscall.Stat_t)
	if !ok || sys.Nlink < 2 || st.IsDir() {
		return inode{}
	}
	return inode{uint64(sys.Dev), uint64(sys.Ino)}
}

func linkCount(st fs.FileInfo) uint64 { return uint64(st.Sys().(*syscall.Stat_t).Nlink) }
