//go:build !scagent_small

package host

import "github.com/scagent/scagent/tasks/runner/js"

// scripts returns the runner of JavaScript.
func (r *Runners) scripts() *js.Runner {
	return js.New(js.Config{Pool: r.processes, User: r.Work.User, MemoryBytes: r.Work.Limits.Memory})
}
