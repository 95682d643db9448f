package notice

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
)

// readProjectPath reports that a worker ran the project at a different path, and what that may have done to the result.
func (r *reading) readProjectPath() {
	if r.cause.NoProjectPath == "" {
		return
	}

	t := r.task
	facts := oldtext.OtherProjectPath(r.cause.NoProjectPath)

	if !r.IsCall { // the Python package has asked the workers before its first call
		text := fmt.Sprintf("%s runs the project at a different path, so use relative paths in your commands; the reason: %s", t.Worker, facts.Reason)
		condition := fmt.Sprintf("%s %q %q", OtherPath, r.projectPath(), t.Worker)
		r.notices = append(r.notices, Notice{Code: OtherPath, Text: text, topic: facts.Reason, condition: condition})
	}

	if facts.StoredIn != "" {
		r.addAbout(facts.StoredIn, StoredPath, "%s contains the project's absolute path, so a task on %s can change your real files even if it fails, "+
			"or succeed with old results; leave the file out with -exclude", facts.StoredIn, t.Worker)
	}
	if facts.Protected != "" && t.State == tasks.StateFailed && r.wasDenied() {
		r.add(StoredPath, "tasks on %s may not write to %s or directly above it; if a directory such as build has stored that path, leave it out with -exclude",
			t.Worker, facts.Protected)
	}
}

func (r *reading) projectPath() string {
	if origin := r.task.Origin; origin != nil && origin.Project != nil {
		return origin.Project.Path
	}
	return ""
}

// wasDenied reports whether the task has complained about a missing permission.
func (r *reading) wasDenied() bool {
	said := r.task.LastLine
	if r.task.Stderr != nil {
		said += *r.task.Stderr
	}
	return r.WasDenied || strings.Contains(strings.ToLower(said), "permission denied")
}
