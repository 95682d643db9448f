package local

import "io/fs"

// IsMine reports true, because the state of a file has no owner here.
func IsMine(fs.FileInfo) bool { return true }
