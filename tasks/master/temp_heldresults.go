package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/wire"
)

// The result of a call may stay on its worker, see package opaque. The master holds it, so that the
// worker doesn't evict it. These holds are lost in a restart, and the caller repeats the call if
// the file is then evicted.

// heldResults maps tasks to the call results that the master holds on workers. Master.mu guards it.
type heldResults map[tasks.ID]heldResult

type heldResult struct {
	run     tasks.ID
	content tasks.Content
}

func (t *task) holdResult(r *tasks.Result) {
	m := t.run.m
	for _, f := range r.Temp {
		if f.Name != opaque.ResultName {
			continue
		}

		held := heldResult{t.run.id, tasks.Content{Blob: f.Blob, Size: f.Size, Holder: r.WorkerID}}
		m.cfg.Contents.Hold(&held.content)
		m.held[t.ID] = held
	}
}

func (m *Master) releaseResultLocked(task tasks.ID) {
	if held, found := m.held[task]; found {
		m.cfg.Contents.Release(&held.content)
		delete(m.held, task)
	}
}

func (r *Run) releaseResultsLocked() {
	for task, held := range r.m.held {
		if held.run == r.id {
			r.m.releaseResultLocked(task)
		}
	}
}

// describeHeld sets t.extra.placing for a task whose inputs include results that stayed on their
// workers. It ignores errors, because t then fails when it is offered.
func (t *task) describeHeld() {
	p := &placing{hasHeld: true}
	t.allocExtra().placing = p

	what, err := wire.DecodeTask(t.Spec)
	if err == nil {
		err = opaque.AddHeld(&what)
	}
	if err == nil {
		t.placeNear(&what, p)
	}
}

func (t *task) hasHeldInputs() bool {
	return t.extra != nil && t.extra.placing != nil && t.extra.placing.hasHeld
}

// hasLostHeldInput reports whether o says that an earlier call's result, which t needs, is lost and
// must be recreated by the caller. No other worker could run t either, and its failure would hide
// this cause.
func (t *task) hasLostHeldInput(o *tasks.Outcome) bool {
	return t.hasHeldInputs() && o.Cause.Is(tasks.CauseTempLost)
}
