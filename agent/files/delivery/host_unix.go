//go:build unix

package delivery

import (
	"io/fs"
	"time"

	"golang.org/x/sys/unix"
)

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
