package fsutil

import (
	"os"
	"sync"
	"sync/atomic"
)

// WritebackBytes is how much of a file is handed to the disk at once.
const WritebackBytes = 4 << 20

// Writeback hands a growing file to the disk, so that a later sync waits only for the rest. It
// works in the background, because a slow disk must not slow down a file that is never synced. A nil
// Writeback does nothing.
type Writeback struct {
	File *os.File
	// Start starts writing a range of File. If it is nil, the operating system is asked to.
	Start func(f *os.File, at, n int64)

	size    atomic.Int64 // the current size of the file
	running atomic.Bool
	stopped atomic.Bool
	handed  int64 // bytes handed to the disk; owned by the goroutine that set running
	wg      sync.WaitGroup
}

// Grow notes the size of the file.
func (w *Writeback) Grow(size int64) {
	if w == nil || size/WritebackBytes == w.size.Load()/WritebackBytes {
		return
	}

	w.size.Store(size)
	if wasRunning := w.running.Swap(true); !wasRunning {
		w.wg.Go(w.run)
	}
}

// run starts writing each complete range of WritebackBytes to disk. A range that it misses is left
// to the next run, or to the sync.
func (w *Writeback) run() {
	defer w.running.Store(false)
	for w.handed+WritebackBytes <= w.size.Load() && !w.stopped.Load() {
		w.hand(WritebackBytes)
	}
}

func (w *Writeback) hand(n int64) {
	start := w.Start
	if start == nil {
		start = startWriting
	}

	start(w.File, w.handed, n)
	w.handed += n
}

// Finish stops the writeback, and hands over the rest of a complete file of the given size. The disk
// then works while the caller writes its next file.
func (w *Writeback) Finish(size int64) {
	const minBytes = 1 << 20 // smaller files are better written together

	if w.Stop(); w != nil && size >= minBytes && size > w.handed {
		w.hand(size - w.handed)
	}
}

// Stop ends the writeback, and waits until it no longer uses the file.
func (w *Writeback) Stop() {
	if w != nil {
		w.stopped.Store(true)
		w.wg.Wait()
	}
}
