package worker

import (
	"testing"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

func bound(o *wire.Offer) {
	o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Added: tasks.Added{Bound: true}})
}

func TestUnavailableWorkerStartsOnlyForcedAttempts(t *testing.T) {
	plain := withTerms(wire.Terms{})
	forced := withTerms(wire.Terms{Forced: true})

	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("m")
		offer(l, "m", 1, plain)
		offer(l, "m", 2, plain)
		offer(l, "m", 3, forced, bound)
		expect(t, h, "started 1")

		r.w.SetAvailable(false)
		offer(l, "m", 4, plain, bound)
		expect(t, h, "reject 2 draining, reject 4 draining")
		if load := r.w.Load(); !load.Unavailable || load.Draining {
			t.Errorf("Load = %+v, want unavailable, and not draining", load)
		}

		l.SendCancel(key("m", 1), tasks.StopCancel)
		expect(t, h, "result 1 cancelled, started 3")

		r.w.SetAvailable(true)
		offer(l, "m", 5, plain)
		l.SendCancel(key("m", 3), tasks.StopCancel)
		expect(t, h, "result 3 cancelled, started 5")
	})
}

func TestUnavailableWorkerDeclinesGrant(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("m")
		offer(l, "m", 1, atMostOnce)
		h.take()

		r.w.SetAvailable(false)
		l.SendGrant(key("m", 1))
		expect(t, h, "result 1 busy")
	})
}

func TestUnavailableWorkerStartsBoundTasksOfOlderMaster(t *testing.T) {
	inRig(t, 2, nil, func(t *testing.T, r *rig) {
		r.w.SetAvailable(false)
		l, h := r.link("m")
		offer(l, "m", 1)
		offer(l, "m", 2, bound)
		expect(t, h, "reject 1 draining, started 2")
	})
}
