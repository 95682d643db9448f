package fsutil

import "io/fs"

// Umask returns 0, because Windows has no permission bits.
func Umask() fs.FileMode { return 0 }
