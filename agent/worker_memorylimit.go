package agent

import (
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

	d.Remarks = append(d.Remarks, "tasks on this host can exceed their -need memory: "+why)
}
