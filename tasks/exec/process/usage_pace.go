package process

import (
	"sync/atomic"
	"time"
)

const (
	// steadySampleGap is the average time between samples, taken over all programs whose memory is
	// steady.
	steadySampleGap = 50 * time.Millisecond
	maxSharedPause  = 5 * time.Second

	// sampleGrid aligns the samples of steady programs so that they coincide, because waking this
	// process costs more than a sample.
	sampleGrid = 500 * time.Millisecond

	// steadyGrowth is the fraction by which memory may grow and still count as steady.
	steadyGrowth = 1.0 / 32
)

// watchedPrograms counts the Peaks that are not stopped.
var watchedPrograms atomic.Int64

// sharedPause returns the minimum pause after a memory sample, given the previous peak, the new
// sample and the program's age. It returns 0 while the memory is growing, so that such a program is
// sampled at its own pace.
//
// Steady programs share 20 samples a second, so that many cost no more than a few, and sampling
// uses at most about 0.5% of a processor. This pause is at most five seconds, and at most twice the
// program's age. Still, on a host with many busy slots, a brief peak after a steady phase is more
// likely to be missed.
func sharedPause(peak, sample int64, age time.Duration) time.Duration {
	if float64(sample) > float64(peak)*(1+steadyGrowth) {
		return 0
	}

	pause := min(time.Duration(watchedPrograms.Load())*steadySampleGap, 2*age, maxSharedPause)
	return max(0, time.Until(time.Now().Add(pause).Truncate(sampleGrid)))
}
