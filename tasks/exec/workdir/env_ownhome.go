package workdir

import "github.com/scagent/scagent/tasks"

// ProjectName is the name of the work directory below HOME, for a task with a home of its own.
const ProjectName = "project"

// RunsInProject reports whether the work directory of a task is ProjectName. A clone is below HOME anyway, and
// an image brings its own home.
func RunsInProject(t *tasks.Task) bool {
	return t.Project != nil || t.OwnHome && t.URL == "" && t.Image == nil
}
