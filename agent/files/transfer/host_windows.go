package transfer

import (
	"io/fs"
	"time"

	"golang.org/x/sys/windows"
)

// errOtherFileSystem is the error of a rename between drives.
const errOtherFileSystem = windows.ERROR_NOT_SAME_DEVICE

// umask is empty, because Windows has no permission bits.
var umask fs.FileMode

// changeTime returns when the content of a file last changed. st is its state.
func changeTime(_ string, st fs.FileInfo) time.Time { return st.ModTime() }
