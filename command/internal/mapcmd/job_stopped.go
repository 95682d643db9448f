package mapcmd

import (
	"cmp"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// noteCanceller records that a client cancelled t, and which user it was. It ignores tasks that the
// agent cancelled itself.
func (m *mapper) noteCanceller(t *api.TaskStatus) {
	if outcome.CancelledByAgent(t) {
		return
	}

	m.tasksCancelled = true
	m.cancelledBy = cmp.Or(m.cancelledBy, printable.Text(t.CancelledBy))
}

// runCancelled reports whether a client has stopped the run before its last input.
func (m *mapper) runCancelled() bool { return m.sealed && m.haltMessage() == "" }

// cancelledElsewhere reports whether another client has cancelled the run or some of its tasks.
func (m *mapper) cancelledElsewhere() bool {
	return (m.runCancelled() || m.tasksCancelled) && !m.Stop.Signalled()
}

// stopped returns the message for a job that ended early, which says how many tasks ended and how
// to continue. complete means that the agent has sent all its results, so any task that is still
// open was never accepted.
func (m *mapper) stopped(complete bool) string {
	if m.Stop.Signalled() && m.sent+m.unsent+m.skipped+m.listed == 0 {
		return "no tasks were submitted"
	}

	cancelled := m.tally.Cancelled - m.neverStarted
	unsubmitted := 0
	if complete {
		unsubmitted = len(m.openJobs)
	} else {
		cancelled += len(m.openJobs)
	}

	total := m.o.table.total
	if total >= 0 {
		unsubmitted += total - m.skipped - m.sent - m.unsent
	}
	if m.listed > 0 && total < 0 {
		unsubmitted += max(0, m.listed-m.sent-m.unsent)
	}
	hasRest := total < 0 && m.listed == 0 && !m.allRead

	text := fmt.Sprintf("%d done, %d failed, %d cancelled, %d never started%s", m.ended-m.tally.Bad, m.tally.Bad-m.tally.Cancelled,
		cancelled, m.neverStarted+unsubmitted, render.If(hasRest, ", and the remaining inputs weren't read"))
	if m.cancelledElsewhere() {
		text = "cancelled" + render.Prefixed(" by ", m.cancelledBy) + ": " + text
	}

	if m.listed > 0 {
		return text + m.howToContinue(m.canRetry(cancelled+m.neverStarted+m.unsent+unsubmitted), 0, false)
	}

	canRetry := m.canRetry(cancelled + m.neverStarted)
	return text + m.howToContinue(canRetry, unsubmitted+m.unsent, hasRest)
}

// canRetry reports whether "scagent retry" would work: the job was stopped, an agent still stores
// it, and it has tasks to rerun.
func (m *mapper) canRetry(cancelled int) bool {
	wasStopped := m.Stop.Signalled() || m.cancelledElsewhere()
	failed := m.tally.Bad - m.tally.Cancelled - m.unsent
	isStored := m.Client.Addr() != client.ThisProcess && !m.o.pipe.on
	return wasStopped && isStored && cancelled+failed > 0
}

// howToContinue returns the hints on continuing a stopped job. unsubmitted is the number of inputs
// that the agent never received, and hasRest means that an unknown number of further inputs weren't
// read.
func (m *mapper) howToContinue(canRetry bool, unsubmitted int, hasRest bool) (text string) {
	if canRetry {
		text = "; hint: run the unfinished tasks"
		if hasRest {
			text += " (except inputs that were never submitted)"
		} else if unsubmitted > 0 {
			text += fmt.Sprintf(" (except %d that %s never submitted)", unsubmitted, phrase.Plural(unsubmitted, "was", "were"))
		}
		text += " with: scagent retry " + m.batch.Run.Short()
	}

	retrySuffices := canRetry && unsubmitted == 0 && !hasRest
	switch {
	case m.o.joblog != "":
		return text + "; hint: to continue, run the same command with -resume"
	case retrySuffices:
		return text
	}
	return text + "; hint: next time, add -joblog FILE so that you can continue with -resume"
}
