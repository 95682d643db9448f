package prefetch

import (
	"slices"
	"time"
)

// A download needs several round trips before its first byte arrives, during which the connection
// would be idle. So the next download is started that long before a large one ends.

const (
	// progressInterval is how often the progress of a large download is checked.
	progressInterval = 25 * time.Millisecond
	// maxLead is the longest that the next download may start before a large one ends.
	maxLead = 500 * time.Millisecond
)

// progress is what is known of the speed of a download.
type progress struct {
	began      time.Time
	firstAt    time.Time // when data was first seen
	firstBytes int64
	endsSoon   bool // the next download may start
}

// note records how many of size bytes have arrived.
func (p *progress) note(arrived, size int64) {
	if p.firstBytes == 0 {
		p.firstAt = time.Now()
		p.firstBytes = arrived
	}
	if arrived <= p.firstBytes {
		return
	}

	perByte := float64(time.Since(p.firstAt)) / float64(arrived-p.firstBytes)
	lead := p.firstAt.Sub(p.began) - time.Duration(perByte*float64(p.firstBytes))
	left := time.Duration(perByte * float64(size-arrived))
	p.endsSoon = left <= min(lead, maxLead)
}

// isWatched reports whether in is a large download that isn't about to end, so that its progress
// must be monitored.
func (in *input) isWatched() bool { return in.content.Size > windowBytes && !in.progress.endsSoon }

// noteProgress updates the progress of the large download that isn't about to end. There is at most
// one.
func (f *Fetcher) noteProgress() {
	var in *input
	f.mu.Lock()
	if i := slices.IndexFunc(f.downloads, (*input).isWatched); i >= 0 {
		in = f.downloads[i]
	}
	f.mu.Unlock()
	if in == nil {
		return
	}

	arrived := f.cache.Arrived(in.content.Blob)

	f.mu.Lock()
	defer f.mu.Unlock()
	in.progress.note(arrived, in.content.Size)
}
