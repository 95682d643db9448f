//go:build !unix

package workdir

import "io/fs"

// ownedBy reports true: directories cannot be given to other users here.
func ownedBy(fs.FileInfo, *int) bool { return true }
