package prefetch

import (
	"context"
	"slices"
	"time"
)

const (
	// windowBytes limits the total size of concurrent downloads. A larger input is downloaded on
	// its own.
	windowBytes = 1 << 20
	// maxDownloads limits the number of concurrent downloads.
	maxDownloads = 16
)

// wakeLocked tells the background goroutine, run, to look for work. It starts that goroutine if
// necessary.
func (f *Fetcher) wakeLocked() {
	if !f.running && len(f.inputs) > 0 && !f.closed {
		f.running = true
		f.wg.Go(f.run)
	}

	select {
	case f.wake <- struct{}{}:
	default:
	}
}

// run starts downloads and watches the disk, until there are no inputs.
func (f *Fetcher) run() {
	for {
		f.noteProgress()
		goesOn, again := f.step(f.cache.FreeBytes())
		if !goesOn {
			return
		}

		var check <-chan time.Time
		if again > 0 {
			check = time.After(again)
		}
		select {
		case <-f.wake:
		case <-check:
		}
	}
}

// step removes or fetches inputs, as the free disk space allows. goesOn is false if no inputs are
// left. again is the time until the next step, or 0 if none is needed until something changes.
func (f *Fetcher) step(freeBytes int64) (goesOn bool, again time.Duration) {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.running = len(f.inputs) > 0
	limit := f.limitLocked(freeBytes)
	f.shedLocked(limit)
	f.startLocked(limit)

	switch {
	case slices.ContainsFunc(f.downloads, (*input).isWatched):
		again = progressInterval
	case f.aheadBytes > 0:
		again = diskInterval
	}
	return f.running, again
}

// startLocked starts downloads in the order in which they are needed, and stops at the first one
// that has to wait. The prefetched inputs may use at most limit bytes.
func (f *Fetcher) startLocked(limit int64) {
	for _, line := range f.lines {
		for _, w := range line {
			if all := f.startWishLocked(w, limit); !all {
				return
			}
		}
	}
}

// startWishLocked starts the downloads for one task, and reports whether later tasks may start theirs.
func (f *Fetcher) startWishLocked(w *wish, limit int64) bool {
	for w.next < len(w.inputs) && w.inputs[w.next].state == leftToRunner {
		w.next++
	}

	for _, in := range w.inputs[w.next:] {
		if in.state != missing {
			continue
		}

		size := in.content.Size
		runnerFetches := w.urgency == Running && size > windowBytes
		switch {
		case runnerFetches:
			return false
		case !in.counted && f.aheadBytes+size > limit:
			return false
		case in.stop != nil || !f.hasWindowLocked(size):
			return false
		case f.cache.Has(in.content.Blob):
			f.uncountLocked(in)
			in.state = leftToRunner
		default:
			f.downloadLocked(in)
		}
	}
	return true
}

// hasWindowLocked reports whether a download of size bytes may start alongside the ones that are
// running.
func (f *Fetcher) hasWindowLocked(size int64) bool {
	travelling := f.openBytes
	for _, in := range f.downloads {
		if !in.progress.endsSoon {
			travelling += in.content.Size
		}
	}
	return travelling == 0 || travelling+size <= windowBytes && len(f.downloads) < maxDownloads
}

// downloadLocked starts the download of an input.
func (f *Fetcher) downloadLocked(in *input) {
	ctx, stop := context.WithCancel(context.Background())
	in.state = loading
	in.stop = stop
	in.stopped = make(chan struct{})
	in.progress = progress{began: time.Now()}
	f.countLocked(in)
	f.downloads = append(f.downloads, in)

	f.wg.Go(func() {
		defer stop()

		r, err := f.open(ctx, in.node, &in.content, in.kin)
		if err == nil {
			r.Close()
		}
		f.endDownload(in, err)
	})
}

func (f *Fetcher) endDownload(in *input, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()

	switch {
	case in.state == loading && err == nil:
		in.state = loaded
	case in.state == loading: // the runner tries again, and continues with the part that has arrived
		in.state = leftToRunner
	case in.state == missing && !in.counted: // it was discarded meanwhile
		f.cache.Evict(in.content.Blob)
	}

	i := slices.Index(f.downloads, in)
	f.downloads = slices.Delete(f.downloads, i, i+1)
	in.stop = nil
	close(in.stopped)
	f.wakeLocked()
}

// interruptLocked stops the large downloads for which no runner waits. The store keeps what has arrived.
func (f *Fetcher) interruptLocked() {
	for _, in := range f.downloads {
		if in.state == loading && in.content.Size > windowBytes {
			in.state = missing
			in.stop()
		}
	}
}
