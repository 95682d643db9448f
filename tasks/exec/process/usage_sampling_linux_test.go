package process

import (
	"testing"
	"time"
)

func TestMemoryOfALongProgramIsReadOnceASecond(t *testing.T) {
	samples := 0
	interval := firstSampleDelay
	for age := time.Duration(0); age < time.Minute; age += interval {
		interval = nextSampleInterval(interval)
		samples++
	}

	if interval != time.Second || samples > 75 {
		t.Errorf("%d samples in a minute, the last after %v; want at most 75, and a second", samples, interval)
	}
}
