package host

import "github.com/scagent/scagent/tasks"

// NoMemoryLimit returns why the memory that a task of a kind needs is no limit here. It is empty if that is a limit.
func (r *Runners) NoMemoryLimit(kind tasks.Kind) string {
	if kind == tasks.Function || kind == tasks.JS {
		return string(kind) + " tasks share a process"
	}

	if err := r.Work.Nets.NoMemoryLimit(); err != nil {
		return err.Error()
	}
	return ""
}
