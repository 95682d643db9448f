package prefetch

import (
	"slices"
	"time"
)

const (
	// The inputs that no runner has opened take at most these fractions of the cache and of the free disk space.
	cacheDivisor = 2
	diskDivisor  = 10

	// diskInterval is how often the free space is checked while there are prefetched inputs that no
	// runner has opened.
	diskInterval = 100 * time.Millisecond
)

// limitLocked returns how many bytes of disk space the prefetched inputs may use.
func (f *Fetcher) limitLocked(freeBytes int64) int64 {
	return min(f.cache.Limit()/cacheDivisor, (freeBytes+f.aheadBytes)/diskDivisor)
}

// makeRoom removes the prefetched inputs that would exceed the disk limit after a runner has
// fetched and copied an input of size bytes.
func (f *Fetcher) makeRoom(size int64) {
	f.mu.Lock()
	hasInputs := f.aheadBytes > 0
	f.mu.Unlock()
	if !hasInputs {
		return
	}

	left := f.cache.FreeBytes() - 2*size

	f.mu.Lock()
	shed := f.shedLocked(f.limitLocked(left))
	f.mu.Unlock()

	for _, stopped := range shed {
		<-stopped
	}
	if len(shed) > 0 {
		f.cache.Settle()
	}
}

// shedLocked removes prefetched inputs until they take up at most limit bytes, starting with the
// ones that are needed last. For each removed input, it returns a channel that is closed when its
// download has ended.
func (f *Fetcher) shedLocked(limit int64) (shed []<-chan struct{}) {
	for _, line := range slices.Backward(f.lines[:]) {
		for _, w := range slices.Backward(line) {
			for _, in := range slices.Backward(w.inputs) {
				if f.aheadBytes <= max(0, limit) {
					return shed
				}

				if in.counted {
					f.discardLocked(in)
					shed = append(shed, in.stopped)
				}
			}
		}
	}
	return shed
}

// discardLocked removes an input from the disk, unless a runner has opened it. It also stops the input's download.
func (f *Fetcher) discardLocked(in *input) {
	if in.stop != nil {
		in.stop()
	}
	if !in.counted {
		return
	}

	f.uncountLocked(in)
	f.cache.Evict(in.content.Blob)
	if in.state != leftToRunner {
		in.state = missing
	}
}

func (f *Fetcher) countLocked(in *input) {
	if !in.counted {
		in.counted = true
		f.aheadBytes += in.content.Size
	}
}

func (f *Fetcher) uncountLocked(in *input) {
	if in.counted {
		in.counted = false
		f.aheadBytes -= in.content.Size
	}
}
