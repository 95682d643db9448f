package transfer

import (
	"io/fs"
	"time"
)

// umask is empty, because Windows has no permission bits.
var umask fs.FileMode

// changeTime returns when the content of a file last changed. st is its state.
func changeTime(_ string, st fs.FileInfo) time.Time { return st.ModTime() }

// setLinkTime does nothing, so returned links have no mark on Windows.
func setLinkTime(string, time.Time) {}
