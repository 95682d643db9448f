package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
)

// facts describes a and its task to package life.
func (a *attempt) facts() life.Facts {
	t := a.t
	f := life.Facts{
		Options:  t.options(),
		Stopping: t.Stop != 0,
		Bound:    t.Bound != nil,

		Starts:          int(t.starts),
		Retries:         int(t.retries),
		HasAttemptsLeft: t.hasAttemptsLeft(),

		Worker:          a.worker().Info.Name,
		Step:            a.seat.Step,
		SavedCheckpoint: t.isFreeAttempt(a.number),
		HasRivals:       a.hasRivals(),
	}

	if t.extra != nil {
		f.Setbacks = t.extra.setbacks
		f.Deaths = int(t.extra.deaths)
	}
	return f
}

// factsOf returns the facts that an outcome needs.
func (a *attempt) factsOf(o *tasks.Outcome) life.Facts {
	if life.IsSuccess(o) {
		return life.Facts{}
	}

	f := a.facts()
	f.HasOtherWorker = a.hasOtherWorker(schedule.Unable)
	f.HasFiles = hasFiles(o)
	f.LacksRepository = a.lacksRepository(o)
	f.Overtaken = a.wasOvertaken()
	f.KeepsFailure = f.HasRivals && a.t.situation().KeepsFailure(a.number)
	return f
}

// hasOtherWorker reports whether the task has a worker left if it avoids that of a.
func (a *attempt) hasOtherWorker(why schedule.Aversion) bool {
	t := a.t
	return t.Bound == nil && t.run.m.sched.HasWorker(&t.Task, why, a.seat.Worker)
}

// wasOvertaken reports whether a newer attempt has started and was lost while a ran.
func (a *attempt) wasOvertaken() bool {
	t := a.t
	isNewer := func(p record.Past) bool { return p.N > a.number && p.Started != 0 && p.Code == tasks.Lost }
	return t.Stop == 0 && t.extra != nil && slices.ContainsFunc(t.extra.past, isNewer)
}

// hasAttemptsLeft reports whether Options.Attempts allows another attempt.
func (t *task) hasAttemptsLeft() bool {
	counted := int(t.starts) - int(t.retries)
	for a := range t.attempts {
		if t.isFreeAttempt(a.number) {
			counted--
		}
	}
	return counted < t.run.Options.Attempts
}
