//go:build !linux

package fsutil

import "os"

func startWriting(*os.File, int64, int64) {}
