package hook

import (
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/observe/logs"
)

// maxDroppedLines is how many dropped events of one hook are logged individually.
const maxDroppedLines = 10

// droppedEvents logs the events that were still waiting for a hook when it was closed, so that the
// operator can send them again. It leaves out their data, which may be secret.
type droppedEvents struct {
	r     *runner
	count int
}

func (d *droppedEvents) add(e *api.Event) {
	d.count++
	if d.count > maxDroppedLines {
		return
	}

	d.r.h.cfg.log().Warn("hook: dropped a waiting event, because the agent is stopping or reloading its hooks",
		"hook", d.r.name, logs.Quoted("event", e.Event), logs.Quoted("from", e.From), "event_time", e.Time.Format(time.RFC3339))
}

// logTotal reports the events that add has only counted.
func (d *droppedEvents) logTotal() {
	if d.count > maxDroppedLines {
		d.r.h.cfg.log().Warn("hook: dropped more waiting events than are listed", "hook", d.r.name, "total", d.count)
	}
}
