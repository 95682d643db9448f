package command

import (
	"io/fs"
	"time"
)

// fixUmask does nothing: there is no umask.
func fixUmask() {}

// addShellToPath does nothing: Windows has no POSIX shell.
func addShellToPath() {}

// hangsUp returns false, because a closed console causes SIGTERM instead.
func hangsUp() bool { return false }

// changeTime returns when the content of a file last changed. st is its state.
func changeTime(_ string, st fs.FileInfo) time.Time { return st.ModTime() }
