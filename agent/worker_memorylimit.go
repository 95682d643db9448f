package agent

import (
	"runtime"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// diagnoseMemoryLimit adds a remark if the worker cannot limit the memory of programs.
func (a *Agent) diagnoseMemoryLimit(d *api.Diagnosis) {
	if a.worker == nil {
		return
	}
	why := a.runners.NoMemoryLimit(tasks.Command)
	if why == "" {
		return
	}

	remark := "this host reserves memory for -need memory, but can't enforce the limit: " + why
	if runtime.GOOS == "linux" {
		remark += " (that needs cgroups v2 and a systemd service with Delegate=yes, which scagent install sets up)"
	}
	d.Remarks = append(d.Remarks, remark)
}
