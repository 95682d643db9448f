// Package backoff computes exponentially growing pauses between retries.
//
// The package has no state and reads no clock. The caller remembers the last pause or the number of
// retries, and does the waiting itself.
package backoff

import (
	"math/rand/v2"
	"time"
)

// Pauses is a series that begins with First and doubles up to Max. Both must be positive.
type Pauses struct {
	First time.Duration
	Max   time.Duration
}

// Next returns the pause that follows last. If last is 0, it returns the first pause.
func (p Pauses) Next(last time.Duration) time.Duration {
	if last > p.Max/2 {
		return p.Max
	}
	return min(max(2*last, p.First), p.Max)
}

// Nth returns pause number n, counted from 1. It does not overflow.
func (p Pauses) Nth(n int) time.Duration {
	doublings := max(n-1, 0)
	if p.First > p.Max>>doublings {
		return p.Max
	}
	return p.First << doublings
}

// Jitter returns a random duration between d/2 and d, so that nodes do not retry in step.
func Jitter(d time.Duration) time.Duration { return d/2 + rand.N(d/2+1) }
