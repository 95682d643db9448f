//go:build unix

package transfer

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
