package notice

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// readVariables adds a notice about the user's variables that a project's task didn't inherit. It is
// shown once for a project, and again for each job in which a task fails.
func (r *reading) readVariables() {
	names := strings.Fields(r.cause.MissingVariables)
	if len(names) == 0 {
		return
	}

	who, remedy := "the task", "pass it with -secret-env NAME or -env NAME"
	if r.IsCall {
		who, remedy = "calls", `pass env=["NAME"]`
	}

	n := Notice{Code: MissingVariables, topic: r.cause.MissingVariables}
	n.Text = fmt.Sprintf("%s didn't inherit %s; note: credentials stay here, and so do paths, tools and locales that the worker lacks; hint: if one is needed, %s",
		who, strings.Join(names, ", "), remedy)
	if r.task.State != tasks.StateFailed {
		n.condition = fmt.Sprintf("%s %q %q", MissingVariables, r.projectPath(), n.topic)
	}
	r.notices = append(r.notices, n)
}
