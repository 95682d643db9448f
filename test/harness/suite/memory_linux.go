package suite

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

const (
	memoryDir = "/dev/shm"

	// minMemoryDirBytes is enough for the files of all tests that run at once. A container often has only 64 MiB there.
	minMemoryDirBytes = 4 << 30
)

// RunInMemory is Run for a package whose simulated agents make and sync many small files. The fast tests keep these in
// memory, unless TMPDIR is set, as it is in the gate.
func RunInMemory(m *testing.M) int {
	needsDisk := All() || HasBenchmarks()
	if !needsDisk && os.Getenv("TMPDIR") == "" && isMemoryDirUsable() {
		os.Setenv("TMPDIR", memoryDir)
	}
	return Run(m)
}

func isMemoryDirUsable() bool {
	var fs unix.Statfs_t
	if unix.Statfs(memoryDir, &fs) != nil || unix.Access(memoryDir, unix.W_OK) != nil {
		return false
	}

	runsPrograms := fs.Flags&unix.ST_NOEXEC == 0
	return runsPrograms && fs.Bavail*uint64(fs.Bsize) >= minMemoryDirBytes
}
