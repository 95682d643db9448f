package master

import (
	"time"

	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file ends attempts that will have no result.

// lose ends a because its worker is lost or no longer knows it. If a was the last open attempt, the
// task is requeued or ends.
func (a *attempt) lose(cause error) {
	t, w := a.t, a.worker()
	m := t.run.m

	m.stats.LostAttempts++
	if m.cfg.History.On() {
		m.cfg.History.Add(history.Event{
			Name:   history.LeaseLost,
			Task:   t.ID,
			N:      a.number,
			Worker: w.ID,
			What:   history.ByOwner,
			Why:    cause.Error(),
		})
	}

	if a.restarting() {
		a.endRestart(cause)
		return
	}
	if t.run.Options.AtMostOnce() && a.seat.Step < schedule.Granted {
		a.finish(life.AfterReturn(a.facts())) // it was not granted, so it cannot have started
		return
	}

	extra := t.allocExtra()
	if a.seat.Step == schedule.Started && agentEnded(cause) {
		extra.deaths++
	}
	m.cfg.log().Info("tasks: attempt lost",
		"task", t.ID, "attempt", a.number, "worker", w.Info.Name, "step", a.seat.Step, logs.Quoted("cause", cause))
	if w.link == nil && !agentEnded(cause) {
		w.noteUnconfirmedStop()
	}
	a.expectLateCopies()

	a.finish(life.AfterLoss(cause, a.facts()))
}

// loseAttempts declares all attempts on w lost whose results haven't arrived, without consulting
// package patience.
func (w *worker) loseAttempts(cause error) {
	for a := range w.attempts() {
		if !a.hasRun() {
			a.lose(cause)
		}
	}
}

// agentStopped handles an orderly stop of the worker's agent. The agent has interrupted its running
// attempts, and will not start the others. That counts neither as an attempt nor as a dead worker.
func (w *worker) agentStopped() {
	w.stopped = true
	w.unconfirmedStop = time.Time{}

	for a := range w.attempts() {
		switch t := a.t; {
		case a.hasRun(), a.restarting():
		case t.Stop != 0, t.run.Options.AtMostOnce() && a.seat.Step >= schedule.Granted:
			a.lose(errStopped)
		default:
			a.finish(life.AfterStop(a.facts()))
		}
	}
}
