package submit

import (
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// reportReach warns if the -options file makes the task t use environment variables, or paths
// outside the current directory.
func (o *Options) reportReach(e *cmdutil.Env, t *tasks.Task) {
	r := o.NewReach()
	if r == nil {
		return
	}

	if o.Target.Several() {
		r.TaskDirs = "*"
	}
	for _, v := range r.Values() {
		r.Add(v)
	}
	r.AddTaskFile(t, o.taskScript)
	r.Report(e)
}
