package master

import (
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// A task may stop its worker's agent, for example by a reboot. It is done when that agent is back, and is never
// started again. The worker finds out which tasks these are.

// awaitRestart keeps the attempt of t, which has stopped its worker's agent. The worker gets no ack, so
// it sends the result again when it is back.
func (t *task) awaitRestart() {
	if t.restarting() {
		return
	}

	t.allocExtra().restarting = true
	if t.resumes() {
		rec := t.attemptRecord()
		rec.Granted = true
		t.run.m.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindAttempt, ID: t.ID, Value: record.Encode(&rec)})
	}
}

// restarting reports whether t waits for the agent that it has stopped.
func (t *task) restarting() bool { return t.extra != nil && t.extra.restarting && t.Stop == 0 }

// endRestart ends t because the agent that it has stopped is back, or has been away for too long.
func (t *task) endRestart(cause error) {
	if errors.Is(cause, errRestarted) {
		t.end(tasks.StateDone, &tasks.Outcome{Text: "it stopped its worker's agent"})
		return
	}

	text := fmt.Sprintf("it stopped the agent of its worker %q, which did not come back: %v", t.worker().Info.Name, cause)
	t.end(tasks.StateLost, &tasks.Outcome{Code: tasks.Lost, Text: text})
}
