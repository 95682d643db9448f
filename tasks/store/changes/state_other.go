//go:build !linux && !darwin && !windows

package changes

import (
	"hash/maphash"
	"io/fs"
	"os"
)

func systemStateOf(fs.FileInfo) state { return state{} }

func addAttributes(*maphash.Hash, *os.File, []byte) error { return nil }
