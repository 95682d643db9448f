package worker

import (
	"math"
	"testing"

	"github.com/scagent/scagent/tasks/wire"
)

func TestNewLinkBeginsWithInitialWindow(t *testing.T) {
	o := newOutput(key("a", 1), nil, false)
	o.widen(wire.MaxWindow)

	// The master may have restarted, with an older release.
	o.resume(nil, wire.Held{Key: o.key})
	if growth := o.growth(); growth != 0 {
		t.Errorf("growth on a new link = %d, want 0", growth)
	}
}

func TestWorkerBoundsWindowsThatMastersAllow(t *testing.T) {
	l := new(wire.Link)
	w := &Worker{attempts: map[wire.Key]*attempt{}}

	var total uint64
	for n := range uint32(20) {
		k := key("a", n)
		a := &attempt{}
		a.out.Store(newOutput(k, l, false))
		w.attempts[k] = a

		w.Widen(l, k, math.MaxUint32)
		growth := a.out.Load().growth()
		if size := wire.Window + growth; size > wire.MaxWindow {
			t.Errorf("window %d has %d bytes, want at most %d", n, size, wire.MaxWindow)
		}
		total += growth
	}

	if total != wire.MaxWindowGrowth {
		t.Errorf("all windows have grown by %d bytes, want %d", total, wire.MaxWindowGrowth)
	}
}
