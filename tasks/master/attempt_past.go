package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// addPast adds a to its task's list of past attempts. It is for attempts whose outcome doesn't
// become the task's result.
func (a *attempt) addPast(o *tasks.Outcome) {
	t := a.t
	if t.run.Options.Ephemeral {
		return
	}

	p := record.Past{
		N:       a.number,
		Worker:  a.worker().ID,
		Name:    a.worker().Info.Name,
		Started: schedule.StampOf(o.Started),
		Ended:   schedule.StampOf(o.Finished),
		Code:    o.Code,
		Exit:    o.Exit,
		Signal:  o.Signal,
		Text:    phrase.Line(o.Text),
		Cause:   o.Cause,

		StartFailed: o.Fault == tasks.FaultStart,
	}
	if p.Ended == 0 { // the attempt was lost
		p.Ended = schedule.StampOf(t.run.m.readClockLocked())
		if a.started {
			p.Started = a.seat.StartedAt
		}
	}

	extra := t.allocExtra()
	if len(extra.past) == tasks.MaxPast {
		extra.past = slices.Clone(extra.past[1:])
	}
	extra.past = append(extra.past, p)

	t.keepPastOutput(a.number, a.worker(), a.output)
}

// past returns the past attempts of t.
func (t *task) past() []tasks.PastAttempt {
	if t.extra == nil {
		return nil
	}

	past := record.PastAttempts(t.extra.past)
	for i := range past {
		if kept := t.extra.pastOutputs.of(past[i].N); kept != nil {
			past[i].OutputBytes = kept.Written()
		}
	}
	return past
}

// isRetriedAfter reports whether Options.Retry reruns t because attempt n failed. Lost and
// cancelled attempts don't count as failures.
func (t *task) isRetriedAfter(n uint32) bool {
	if t.retries == 0 || t.extra == nil {
		return false
	}

	return slices.ContainsFunc(t.extra.past, func(p record.Past) bool {
		return p.N == n && p.Code != tasks.Lost && p.Code != tasks.Cancelled
	})
}
