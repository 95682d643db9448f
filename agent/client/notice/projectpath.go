package notice

import (
	"fmt"

	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// readProjectPath reports that a worker ran the project at a different path, and what that may have done to the result.
func (r *reading) readProjectPath() {
	if r.cause.NoProjectPath == "" {
		return
	}

	t := r.task
	facts := oldtext.OtherProjectPath(r.cause.NoProjectPath)

	if !r.IsCall { // the Python package checks this with the workers before its first call
		text := fmt.Sprintf("%s runs the project at a different path; note: your path can't be used there, because %s; "+
			"hint: use relative paths in your commands", t.Worker, facts.Reason)
		condition := fmt.Sprintf("%s %q %q", OtherPath, r.projectPath(), t.Worker)
		r.notices = append(r.notices, Notice{Code: OtherPath, Text: text, topic: facts.Reason, condition: condition})
	}

	if facts.StoredIn == "" {
		return
	}

	risk := "may fail or use old results"
	if facts.IsExposed {
		risk = "may change your real files even if it fails, or succeed with old results"
	}
	r.addAbout(facts.StoredIn, StoredPath, "%s contains the project's absolute path; note: a task on %s %s; hint: leave the file out with -exclude", facts.StoredIn, t.Worker, risk)
}

func (r *reading) projectPath() string {
	if origin := r.task.Origin; origin != nil && origin.Project != nil {
		return origin.Project.Path
	}
	return ""
}
