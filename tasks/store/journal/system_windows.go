package journal

import (
	"errors"

	"go.etcd.io/bbolt"
	"golang.org/x/sys/windows"
)

// noDescriptor reports whether the process has too many open files.
func noDescriptor(err error) bool { return errors.Is(err, windows.ERROR_TOO_MANY_OPEN_FILES) }

// releasePages does nothing: Windows removes mapped pages from a process when others need the memory.
func releasePages(*bbolt.DB) {}

func releasePagesWhile(_ string, open func()) { open() }
