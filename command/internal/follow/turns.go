package follow

import (
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// newestAttempts has, by index, the highest attempt in the events of each task that has had several and has not ended.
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

// turnText says that the output turns to the attempt of an event. An older attempt does not start again: it has run
// all the time.
func (n newestAttempts) turnText(label string, e *api.StreamEvent) string {
	where := render.Prefixed(" on ", printable.Text(e.Worker))
	if e.Attempt < n[e.Index] {
		return fmt.Sprintf("%sswitched back to attempt %d%s, which kept running", turnPrefix(label, e), e.Attempt, where)
	}
	return fmt.Sprintf("%sthe task restarted%s (attempt %d)", turnPrefix(label, e), where, e.Attempt)
}

// turnPrefix returns the start of a message about a new attempt: the label, unless that is the
// attempt's worker, which would seem to have failed.
func turnPrefix(label string, e *api.StreamEvent) string {
	return render.If(label != printable.Text(e.Worker), label+": ")
}
