package worker

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestVacateReturnsAllAttemptsUntilReopen(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("m")
		offer(l, "m", 1)
		offer(l, "m", 2)
		time.Sleep(time.Second)
		h.take()

		if got := r.w.Vacate(tasks.ID{}); got != (Vacated{Stopped: 1}) {
			t.Errorf("Vacate = %+v, want one stopped attempt", got)
		}
		expectAll(t, h, "reject 2 draining", "result 1 busy")

		r.w.Resume() // ends only a drain
		offer(l, "m", 3)
		expect(t, h, "reject 3 draining")

		r.w.Reopen()
		offer(l, "m", 4)
		time.Sleep(time.Second)
		expect(t, h, "started 4")
	})
}

func TestGrantAfterVacateStartsNothing(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("m")
		offer(l, "m", 1, atMostOnce)
		h.take()

		r.w.Vacate(tasks.ID{})
		l.SendGrant(key("m", 1))
		expect(t, h, "result 1 busy")
		if busy := r.w.Load().Busy; busy != 0 {
			t.Errorf("%d slots are busy, want none", busy)
		}
	})
}
