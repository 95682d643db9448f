package workdir

import "github.com/scagent/scagent/tasks"

// ProjectName is the name of the work directory below HOME, for a task with a home of its own.
const ProjectName = "project"

// RunsInProject reports whether a task's work directory is the subdirectory ProjectName of its
// HOME. That is so with a project, and with Task.OwnHome unless the task has a git clone, which is
// below HOME anyway, or an image, which has its own home.
func RunsInProject(t *tasks.Task) bool {
	return t.Project != nil || t.OwnHome && t.URL == "" && t.Image == nil
}
