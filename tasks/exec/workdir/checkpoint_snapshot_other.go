//go:build !linux

package workdir

import (
	"io/fs"
	"os"
	"time"
)

func isOnlyAppended(fs.FileInfo) bool { return false }

func birthTime(*os.File) time.Time { return time.Time{} }
