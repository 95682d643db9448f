// Package histogram counts durations in fixed buckets.
package histogram

import (
	"slices"
	"time"
)

// Bounds are the inclusive upper bounds of the buckets. The last bucket is unbounded, so there is
// one more bucket than there are bounds.
var Bounds = [...]time.Duration{
	100 * time.Microsecond,
	time.Millisecond,
	10 * time.Millisecond,
	50 * time.Millisecond,
	100 * time.Millisecond,
	500 * time.Millisecond,
	time.Second,
	5 * time.Second,
	15 * time.Second,
	time.Minute,
	5 * time.Minute,
	15 * time.Minute,
	time.Hour,
	6 * time.Hour,
	24 * time.Hour,
}

// Times is a histogram of durations. The zero Times is empty. It has no lock, and can be
// copied.
type Times struct {
	Buckets [len(Bounds) + 1]uint64
	Nanos   float64 // the sum of all durations; the waiting times of many tasks can overflow an integer
}

// Add counts d. A duration below 0, from a clock that was set back, counts as 0.
func (t *Times) Add(d time.Duration) {
	d = max(0, d)
	i, _ := slices.BinarySearch(Bounds[:], d)
	t.Buckets[i]++
	t.Nanos += float64(d)
}

// Seconds returns the sum of all durations.
func (t *Times) Seconds() float64 { return t.Nanos / 1e9 }

// Count returns the number of durations.
func (t *Times) Count() (n uint64) {
	for _, b := range t.Buckets {
		n += b
	}
	return n
}

// Merge adds the durations of o.
func (t *Times) Merge(o *Times) {
	for i, n := range o.Buckets {
		t.Buckets[i] += n
	}
	t.Nanos += o.Nanos
}
