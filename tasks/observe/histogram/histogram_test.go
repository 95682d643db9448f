package histogram

import (
	"slices"
	"testing"
	"time"
)

func TestAddUsesSmallestBucket(t *testing.T) {
	for _, c := range []struct {
		d    time.Duration
		want int
	}{
		{-time.Second, 0}, {0, 0}, {100 * time.Microsecond, 0}, {100*time.Microsecond + 1, 1},
		{time.Second, 6}, {24 * time.Hour, 14}, {24*time.Hour + 1, 15}, {1000 * time.Hour, 15},
	} {
		var h Times
		h.Add(c.d)
		if got := slices.Index(h.Buckets[:], 1); got != c.want || h.Count() != 1 || h.Seconds() != max(0, c.d).Seconds() {
			t.Errorf("Add(%v) counted in bucket %d, %v seconds; want %d", c.d, got, h.Seconds(), c.want)
		}
	}
	if !slices.IsSorted(Bounds[:]) {
		t.Errorf("Bounds = %v, want them to grow", Bounds)
	}
}
