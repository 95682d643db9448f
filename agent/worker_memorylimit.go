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

	remark := "this host reserves memory for -need memory, but cannot enforce it as a limit: " + why
	if runtime.GOOS == "linux" {
		remark += "; a limit needs cgroups of version 2, and a service of systemd with Delegate=yes, as scagent install makes it"
	}
	d.Remarks = append(d.Remarks, remark)
}
