package host

import "github.com/scagent/scagent/tasks"

// NoMemoryLimit returns why this host can't enforce the memory that a task of this kind requests as
// a limit, or "" if it can.
func (r *Runners) NoMemoryLimit(kind tasks.Kind) string {
	if kind == tasks.Function || kind == tasks.JS {
		return string(kind) + " tasks share a process"
	}

	if err := r.Work.Nets.NoMemoryLimit(); err != nil {
		return err.Error()
	}
	return ""
}
