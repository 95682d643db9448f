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

	size    atomic.Int64 // the current size of the file
	running atomic.Bool
	stopped atomic.Bool
	handed  int64 // bytes handed to the disk; owned by the goroutine that set running
	wg      sync.WaitGroup
}

// newWriteback returns a writeback for the incoming file if the store expects the blob to be
// synced, and nil otherwise.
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

// run starts writing each complete range of writebackBytes to disk. A range that it misses is left
// to the next run, or to Sync.
func (w *writeback) run() {
	defer w.running.Store(false)
	for w.handed+writebackBytes <= w.size.Load() && !w.stopped.Load() {
		w.start(w.f, w.handed, writebackBytes)
		w.handed += writebackBytes
	}
}

// stop ends the writeback, and waits until it no longer uses the file.
func (w *writeback) stop() {
	if w != nil {
		w.stopped.Store(true)
		w.wg.Wait()
	}
}
