package backoff

import (
	"math"
	"testing"
	"time"
)

func TestPausesDoubleUpToMax(t *testing.T) {
	p := Pauses{First: 3, Max: 25}

	var last time.Duration
	for i, want := range []time.Duration{3, 6, 12, 24, 25, 25} {
		if got := p.Next(last); got != want {
			t.Errorf("Next(%d) = %d, want %d", last, got, want)
		}
		if got := p.Nth(i + 1); got != want {
			t.Errorf("Nth(%d) = %d, want %d", i+1, got, want)
		}
		last = want
	}
}

func TestLongPausesDoNotOverflow(t *testing.T) {
	p := Pauses{First: 24 * time.Hour, Max: math.MaxInt64}

	var last time.Duration
	for n := 1; n < 100; n++ {
		next := p.Next(last)
		if next < last || p.Nth(n) != next {
			t.Fatalf("Next(%v) = %v and Nth(%d) = %v, want equal pauses that do not shrink", last, next, n, p.Nth(n))
		}
		last = next
	}
}

func TestJitterKeepsAtLeastHalf(t *testing.T) {
	for d := range time.Duration(100) {
		if got := Jitter(d); got < d/2 || got > d {
			t.Errorf("Jitter(%d) = %d, want %d to %d", d, got, d/2, d)
		}
	}
}
