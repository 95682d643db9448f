//go:build !linux

package workdir

import (
	"os"
	"time"
)

func birthTime(*os.File) time.Time { return time.Time{} }
