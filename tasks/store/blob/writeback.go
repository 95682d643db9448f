package blob

import (
	"os"
	"sync"
	"sync/atomic"
)

// writebackBytes is how much of a blob is handed to the disk at once.
const writebackBytes = 8 << 20

// ExpectSync tells the store that Sync usually follows Put, Take and Receive. The disk then writes a large blob
// while it arrives, and Sync waits only for the rest. ExpectSync may be called while the store is used.
func (s *Store) ExpectSync() { s.expectsSync.Store(true) }

// writeback hands a growing file to the disk. It does so in the background, because a slow disk must not
// slow down a blob that is never synced. A nil writeback does nothing.
type writeback struct {
	start func(f *os.File, at, n int64) // constant
	f     *os.File                      // constant

	size    atomic.Int64 // of the file
	running atomic.Bool
	stopped atomic.Bool
	handed  int64 // belongs to the goroutine that has set running
	wg      sync.WaitGroup
}

// newWriteback returns nil unless the store expects a Sync of the blob.
func (in *inbound) newWriteback() *writeback {
	if !in.original || !in.s.expectsSync.Load() {
		return nil
	}
	return &writeback{start: in.s.startWriting, f: in.f}
}

// grow notes the size of the file.
func (w *writeback) grow(size int64) {
	if w == nil || size/writebackBytes == w.size.Load()/writebackBytes {
		return
	}

	w.size.Store(size)
	if wasRunning := w.running.Swap(true); !wasRunning {
		w.wg.Go(w.run)
	}
}

// run hands over the complete ranges. A range that it misses is left to the next run, or to Sync.
func (w *writeback) run() {
	defer w.running.Store(false)
	for w.handed+writebackBytes <= w.size.Load() && !w.stopped.Load() {
		w.start(w.f, w.handed, writebackBytes)
		w.handed += writebackBytes
	}
}

// stop returns when the file is no longer used.
func (w *writeback) stop() {
	if w != nil {
		w.stopped.Store(true)
		w.wg.Wait()
	}
}
