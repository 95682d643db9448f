package worker

import (
	"log/slog"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
)

const (
	// All spools together may use at most 1/spoolDiskDivisor of the space that would be free
	// without them.
	spoolDiskDivisor = 4
	// Spools stop growing when less than spoolReserveBytes of the disk would be free.
	spoolReserveBytes = 64 << 20
)

// spoolDir is the directory of a worker's spools. It is safe for concurrent use.
type spoolDir struct {
	path      string
	maxBytes  uint64 // the maximum amount of output in one spool
	freeBytes func() int64
	log       *slog.Logger
	removals  *sync.WaitGroup

	usedBytes atomic.Int64
}

// hasRoom reports whether the spools may grow by n bytes.
func (d *spoolDir) hasRoom(n int64) bool {
	free := d.freeBytes()
	used := d.usedBytes.Load()
	return free-n >= spoolReserveBytes && used+n <= free/spoolDiskDivisor+used/spoolDiskDivisor
}

// restore returns the spool with the given name from before the worker's restart, or nil if its
// file is missing.
func (d *spoolDir) restore(name string) *spool {
	if d.path == "" || name == "" {
		return nil
	}

	sp := &spool{dir: d, name: filepath.Base(name)}
	info, err := os.Stat(sp.path())
	if err != nil {
		return nil
	}

	sp.size = info.Size()
	d.usedBytes.Add(sp.size)
	return sp
}

// sweepSpools removes the files that belong to no restored outcome. Only New calls it.
func (w *Worker) sweepSpools() {
	needed := map[string]bool{}
	for _, a := range w.attempts {
		if o := a.out.Load(); o != nil && o.spool != nil {
			needed[o.spool.name] = true
		}
	}

	files, _ := os.ReadDir(w.spools.path) // the first spool creates the directory
	for _, f := range files {
		if !needed[f.Name()] {
			os.Remove(filepath.Join(w.spools.path, f.Name())) // after an error, the next start tries again
		}
	}
}
