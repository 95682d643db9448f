package master

import (
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

// A task may stop its own worker's agent, for example by rebooting the host. Such a task succeeds
// when the agent comes back, and is never started again. The worker detects which tasks these are.

// awaitRestart keeps a open after it has stopped its worker's agent. The result isn't acknowledged,
// so the worker sends it again when it is back.
func (a *attempt) awaitRestart() {
	if a.restarting() {
		return
	}

	a.allocExtra().restarting = true
	a.t.run.attempts.restarting(a.t)
}

// restarting reports whether a has stopped its worker's agent, and is waiting for it to come back.
func (a *attempt) restarting() bool { return a.extra != nil && a.extra.restarting && a.t.Stop == 0 }

// endRestart ends a task that stopped its worker's agent. The task succeeds if the agent is back,
// and is lost if the agent stayed away for too long.
func (a *attempt) endRestart(cause error) {
	if errors.Is(cause, errRestarted) {
		done := &tasks.Outcome{Text: "it stopped its worker's agent"}
		a.finish(life.Verdict{Reason: life.Concluded, Outcome: done, Next: life.End})
		return
	}

	text := fmt.Sprintf("it stopped the agent on worker %q, which didn't come back: %v", a.worker().Info.Name, cause)
	a.finish(life.Abandon(&tasks.Outcome{Code: tasks.Lost, Text: text}, a.facts()))
}
