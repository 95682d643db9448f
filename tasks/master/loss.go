package master

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/schedule"
)

// This file ends attempts that will have no result.

// maxDeaths is how many agents may end while they run a task before the task is considered
// the cause.
const maxDeaths = 3

// lose ends a, because its worker is lost or no longer has it. If it was the last open attempt, the task is queued again
// or ends.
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
		a.close()
		t.requeue() // it was not granted, so it cannot have started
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

	if !a.hasRivals() {
		if state, outcome := a.finalLoss(); outcome != nil {
			a.endTask(state, outcome)
			return
		}
	}

	if t.isFreeAttempt(a.number) {
		t.uncountStart()
	}
	a.addPast(&tasks.Outcome{Code: tasks.Lost, Text: cause.Error()})
	a.close()
	m.recorder.closedLocked(t, a.number)

	extra.lostOn = w.Info.Name
	extra.losses++
	t.requeueWithBackoff(extra.losses - 1)
}

// finalLoss returns the end of a task that loses a, its last open attempt. The outcome is nil if another attempt follows.
func (a *attempt) finalLoss() (tasks.State, *tasks.Outcome) {
	t, name := a.t, a.worker().Info.Name
	switch {
	case t.Stop != 0:
		text := fmt.Sprintf("cancelled; its worker %q was lost meanwhile", name)
		return tasks.StateCancelled, &tasks.Outcome{Code: tasks.Cancelled, Text: text}
	case t.extra.deaths >= maxDeaths:
		text := fmt.Sprintf("%d workers ended while they ran it, the last of them %q", t.extra.deaths, name)
		return tasks.StateFailed, &tasks.Outcome{Code: tasks.Poison, Text: text}
	case t.hasAttemptsLeft():
		return "", nil
	}

	text := fmt.Sprintf("worker %q was lost while it ran", name)
	if a.seat.Step < schedule.Started {
		text = fmt.Sprintf("worker %q was lost; whether it ran is not known", name)
	}
	if t.starts > 1 {
		text += fmt.Sprintf(", attempt %d of %d", t.starts, t.run.Options.Attempts)
	}
	return tasks.StateLost, &tasks.Outcome{Code: tasks.Lost, Text: text}
}

// loseAttempts ends all attempts on w that have not run, whatever their patience.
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
			a.requeueInterrupted(&tasks.Outcome{Code: tasks.Lost, Text: agentStoppedText})
		}
	}
}

// agentStoppedText is the usual reason of requeueInterrupted.
const agentStoppedText = "its worker's agent was stopped"

// requeueInterrupted queues the task again after the worker of a was stopped. The list of past attempts shows the outcome.
func (a *attempt) requeueInterrupted(o *tasks.Outcome) {
	t := a.t
	t.run.m.cfg.log().Info("tasks: attempt interrupted, its worker was stopped",
		"task", t.ID, "attempt", a.number, "worker", a.worker().Info.Name)

	if a.seat.Step >= schedule.Granted || !t.run.Options.AtMostOnce() {
		t.uncountStart()
	}
	if a.seat.Step >= schedule.Started {
		a.addPast(o)
	}

	a.close()
	t.run.m.recorder.closedLocked(t, a.number)
	t.requeue()
}
