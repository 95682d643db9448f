//go:build !unix

package offer

import (
	"io/fs"
	"os"
)

func pipeOf(*os.File, fs.FileMode) source { return nil }
