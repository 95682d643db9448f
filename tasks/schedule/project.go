package schedule

import (
	"path"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

// Tools such as CMake store the path of a project. Only a worker with mounts shows the submitter's path, so a task goes to
// such a worker if one is free.

// prefersMounts is false for a path of Windows, which no worker can show. It is also false for a task that requires the
// path, because all workers that run it are equal.
func prefersMounts(t *tasks.Task) bool {
	return t.Project != nil && path.IsAbs(t.Project.Path) && !project.RequiresPath(t)
}

// mountRank is 1 if w would show the project of a task of c at once, and otherwise 0. A worker that runs images has proved
// that it can mount.
func (c *Class) mountRank(w *Worker) int {
	if c.key.prefersMounts && w.Info.Images != "" && w.hasFreeSlots(c) {
		return 1
	}
	return 0
}

// mountsKeepTaskOn reports whether a task of c stays on w because w can mount and another worker can't. The
// submitter's host keeps a lone task for that reason only if the task uses the project's path.
func (c *Class) mountsKeepTaskOn(w *Worker) bool {
	return !c.key.lone || !c.isSubmitter(w) || c.key.usesPath
}
