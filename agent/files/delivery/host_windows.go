package delivery

import (
	"io/fs"
	"time"
)

// changeTime returns when the content of a file last changed. st is its state.
func changeTime(_ string, st fs.FileInfo) time.Time { return st.ModTime() }

// setLinkTime does nothing, so returned links have no mark on Windows.
func setLinkTime(string, time.Time) {}
