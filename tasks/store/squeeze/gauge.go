package squeeze

import "time"

const (
	// maxCredit limits a Writer's credit in both directions. So a fast link that pauses for less
	// than this doesn't trigger compression.
	maxCredit = 100 * time.Millisecond
	// firstCredit is the initial credit for a link that hasn't been measured. It lasts for about 4
	// MiB.
	firstCredit = 4 * time.Millisecond
	// creditStretch is how many times longer than its credit a Writer compresses. The link keeps
	// sending while the Writer compresses, so the Writer's waits understate how slow the link is.
	creditStretch = 4

	// minByteCost is the least time that the compressor is assumed to take for a byte: 330 MB/s.
	minByteCost = 3 * time.Nanosecond

	// minPackedBytes is the size of the smallest block that is worth compressing.
	minPackedBytes = 512
	// maxSkipBytes bounds the data that is skipped after a block that did not shrink.
	maxSkipBytes = 8 << 20
	// longRunBytes is the size of an uncompressed block when compression is unlikely to be needed
	// soon.
	longRunBytes = 2 << 20
)

// gauge decides which blocks a Writer compresses, by comparing the speed of the link with the speed
// of the compressor.
type gauge struct {
	credit   time.Duration
	byteCost time.Duration // the compressor's time per byte, as a moving average
	skip     int64         // bytes to send uncompressed before trying to compress again
	backoff  int64         // the value that skip was last set to; 0 while the data compresses well
}

// wantsCompression reports whether the next block should be compressed.
func (g *gauge) wantsCompression() bool { return g.credit > 0 && g.skip <= 0 }

// wantsLargeBlock reports whether the next block should be a large compressed one. After data has
// failed to shrink, compression is retried with small blocks.
func (g *gauge) wantsLargeBlock() bool { return g.wantsCompression() && g.backoff == 0 }

// plainRun returns how many bytes may be sent plain before the next decision.
func (g *gauge) plainRun() int64 {
	if g.credit < -firstCredit {
		return longRunBytes
	}
	return min(max(g.skip, 4*blockBytes), longRunBytes)
}

// compressed records that compressing plain bytes to packed bytes took the given time. It reports
// whether the block shrank by at least a tenth.
func (g *gauge) compressed(plain, packed int, took time.Duration) (shrunk bool) {
	if packed > plain-plain/10 {
		g.backoff = min(max(2*g.backoff, 4*blockBytes), maxSkipBytes)
		g.skip = g.backoff
		return false
	}

	// Give a single block little weight, because the scheduler may have interrupted it.
	cost := max(g.byteCost, minByteCost)
	g.byteCost = (3*cost + min(took/time.Duration(plain), 3*cost) + 2) / 4
	g.backoff = 0
	g.earn(-g.costOf(int64(plain)) / creditStretch)
	return true
}

// sentPlain notes the time that the link took for a plain block.
func (g *gauge) sentPlain(n int64, took time.Duration) {
	g.skip -= n
	g.earn(took - g.costOf(n))
}

// costOf returns the time that the compressor takes for n bytes.
func (g *gauge) costOf(n int64) time.Duration {
	return time.Duration(n) * max(g.byteCost, minByteCost)
}

func (g *gauge) earn(d time.Duration) { g.credit = min(max(g.credit+d, -maxCredit), maxCredit) }
