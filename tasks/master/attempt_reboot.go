package master

import (
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// A task may stop its worker's agent, for example by a reboot. It is done when that agent is back, and is never
// started again. The worker finds out which tasks these are.

// awaitRestart keeps a, which has stopped its worker's agent. The worker gets no ack, so
// it sends the result again when it is back.
func (a *attempt) awaitRestart() {
	if a.restarting() {
		return
	}

	a.allocExtra().restarting = true
	a.t.run.attempts.restarting(a.t)
}

// restarting reports whether a waits for the agent that it has stopped.
func (a *attempt) restarting() bool { return a.extra != nil && a.extra.restarting && a.t.Stop == 0 }

// endRestart ends the task because the agent that a has stopped is back, or has been away for too long.
func (a *attempt) endRestart(cause error) {
	if errors.Is(cause, errRestarted) {
		done := &tasks.Outcome{Text: "it stopped its worker's agent"}
		a.finish(life.Verdict{Reason: life.Concluded, Outcome: done, Next: life.End})
		return
	}

	text := fmt.Sprintf("it stopped the agent on worker %q, which didn't come back: %v", a.worker().Info.Name, cause)
	a.finish(life.Abandon(&tasks.Outcome{Code: tasks.Lost, Text: text}, a.facts()))
}
