package admin

import (
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/jobcmd"
)

// tableOf returns the table of tasks.
func tableOf(now time.Time, width int, list ...api.TaskStatus) string {
	t := jobcmd.TaskTable{Now: now, Width: width}
	for i := range list {
		t.Task(&list[i])
	}
	return t.String()
}
