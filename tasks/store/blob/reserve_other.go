//go:build !linux

package blob

import "os"

func reserve(*os.File, int64, int64) error { return nil }

func punch(*os.File, int64, int64) {}
