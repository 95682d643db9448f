package follow

import (
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// newestAttempts maps a task's index to the highest attempt number seen in its events. It contains
// only unfinished tasks that have had more than one attempt.
type newestAttempts map[int]uint32

// record updates n after an event.
func (n newestAttempts) record(e *api.StreamEvent) {
	switch {
	case e.Type == api.StreamResult:
		delete(n, e.Index)
	case e.Attempt > 1:
		n[e.Index] = max(n[e.Index], e.Attempt)
	}
}

// turnText returns the message for when a task's output switches to e's attempt. For an older
// attempt it says "switched back" rather than "restarted", because that attempt never stopped.
func (n newestAttempts) turnText(label string, e *api.StreamEvent) string {
	where := render.Prefixed(" on ", printable.Text(e.Worker))
	if e.Attempt < n[e.Index] {
		return fmt.Sprintf("%sswitched back to attempt %d%s, which kept running", turnPrefix(label, e), e.Attempt, where)
	}
	return fmt.Sprintf("%sthe task restarted%s (attempt %d)", turnPrefix(label, e), where, e.Attempt)
}

// turnPrefix returns the prefix for a message about a new attempt, which is the task's label. It
// returns "" if the label is the name of the new worker, because that worker would then seem to
// have failed.
func turnPrefix(label string, e *api.StreamEvent) string {
	return render.If(label != printable.Text(e.Worker), label+": ")
}
