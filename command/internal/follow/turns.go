package follow

import (
	"fmt"

	"github.com/scagent/scagent/agent/api"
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
func (n newestAttempts) turnText(e *api.StreamEvent) string {
	if e.Attempt < n[e.Index] {
		return fmt.Sprintf("switched back to attempt %d, which kept running", e.Attempt)
	}
	return fmt.Sprintf("the task restarted (attempt %d)", e.Attempt)
}
