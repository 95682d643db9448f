//go:build unix

package transfer

import (
	"io/fs"
	"time"

	"golang.org/x/sys/unix"
)

// umask is that of this process, without the bits of the owner. It is read before other goroutines create files,
// because reading changes it for a moment. Only tests change it.
var umask = readUmask()

func readUmask() fs.FileMode {
	mask := unix.Umask(0o077)
	unix.Umask(mask)
	return fs.FileMode(mask) &^ 0o700
}

// changeTime returns when the content, name or mode of a file last changed. st is its state.
func changeTime(file string, st fs.FileInfo) time.Time {
	var raw unix.Stat_t
	if err := unix.Lstat(file, &raw); err != nil {
		return st.ModTime()
	}
	return time.Unix(raw.Ctim.Unix())
}

// setLinkTime sets the time of a symbolic link itself, if the file system allows that.
func setLinkTime(link string, t time.Time) {
	at := unix.NsecToTimespec(t.UnixNano())
	unix.UtimesNanoAt(unix.AT_FDCWD, link, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}
