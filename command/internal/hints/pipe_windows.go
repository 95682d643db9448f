package hints

import (
	"io/fs"
	"os"
)

// PipeHasEnded reports whether a pipe is known to be empty and to have no writer.
func PipeHasEnded(*os.File, fs.FileInfo) bool { return false }
