package agent

import (
	"runtime"
	"runtime/debug"
	"testing"
)

// The next collection starts when the garbage is as large as the live heap and the ballast
// together.
func TestTuneHeapDelaysCollections(t *testing.T) {
	// The suite makes collections rare.
	defer debug.SetGCPercent(debug.SetGCPercent(100))

	next := func() int64 {
		runtime.GC()
		var m runtime.MemStats
		runtime.ReadMemStats(&m)
		return int64(m.NextGC)
	}
	TuneHeap()
	TuneHeap() // the second call has no effect
	if n := next(); n < 2*ballastBytes || n > 4*ballastBytes {
		t.Errorf("the heap is collected at %d bytes, want twice %d and some more", n, ballastBytes)
	}
}
