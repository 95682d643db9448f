//go:build unix

package delivery

import (
	"time"

	"golang.org/x/sys/unix"
)

// setLinkTime sets the time of a symbolic link itself, if the file system allows that.
func setLinkTime(link string, t time.Time) {
	at := unix.NsecToTimespec(t.UnixNano())
	unix.UtimesNanoAt(unix.AT_FDCWD, link, []unix.Timespec{at, at}, unix.AT_SYMLINK_NOFOLLOW)
}
