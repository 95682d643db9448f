package local

import "io/fs"

// IsMine always returns true on Windows, where a FileInfo doesn't include the owner.
func IsMine(fs.FileInfo) bool { return true }
