package notice

import (
	"fmt"

	"github.com/scagent/scagent/tasks/project"
)

// readProjectPath reports that a worker ran the project at a different path, and what that may have done to the result.
func (r *reading) readProjectPath() {
	if r.cause.NoProjectPath == "" {
		return
	}

	t, cause := r.task, &r.cause

	if !r.IsCall { // the Python package checks this with the workers before its first call
		text := fmt.Sprintf("%s runs the project at a different path; note: your path can't be used there, because %s; "+
			"hint: use relative paths in your commands", t.Worker, cause.ProjectPathReason)
		condition := fmt.Sprintf("%s %q %q", OtherPath, r.projectPath(), t.Worker)
		r.notices = append(r.notices, Notice{Code: OtherPath, Text: text, topic: cause.ProjectPathReason, condition: condition})
	}

	if cause.ProjectPathFile == "" {
		return
	}

	r.addAbout(cause.ProjectPathFile, StoredPath, "%.200q contains the project's absolute path; note: a task on %s may fail or use old results; hint: %s",
		cause.ProjectPathFile, t.Worker, project.AdviceOnStoredPath(cause.ProjectPathFile))
}

func (r *reading) projectPath() string {
	if origin := r.task.Origin; origin != nil && origin.Project != nil {
		return origin.Project.Path
	}
	return r.project
}
