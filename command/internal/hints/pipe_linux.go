package hints

import (
	"io/fs"
	"os"

	"golang.org/x/sys/unix"
)

func pipeHasData(f *os.File, _ fs.FileInfo) bool {
	waiting := 0
	if raw, err := f.SyscallConn(); err == nil {
		raw.Control(func(fd uintptr) { waiting, _ = unix.IoctlGetInt(int(fd), unix.TIOCINQ) })
	}
	return waiting > 0
}
