//go:build !linux

package workdir

import (
	"io/fs"
	"os"
	"time"
)

func hasWriter(*os.File) bool { return false }

func isOnlyAppended(fs.FileInfo) bool { return false }

func birthTime(*os.File) time.Time { return time.Time{} }
