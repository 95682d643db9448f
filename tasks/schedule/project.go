package schedule

import (
	"path"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
)

// Tools such as CMake store a project's absolute path. Only a worker that supports mounts can
// provide the project at the submitter's path, so a task goes to one of those workers if one is
// free. A list whose files use the path even waits for them, because its results would otherwise
// depend on where each task happened to run.

// prefersMounts reports whether t should prefer workers that can mount its project at the original
// path. It is false for a Windows path, which no worker can mount. It is also false if t requires
// the path, because then every worker that runs t can mount it.
func prefersMounts(t *tasks.Task) bool {
	return t.Project != nil && path.IsAbs(t.Project.Path) && !project.RequiresPath(t)
}

// mountRank returns 1 if c's tasks prefer mounts and w is free and can mount their project, and
// otherwise 0.
func (c *Class) mountRank(w *Worker) int {
	if c.key.prefersMounts && w.canMount() && w.hasFreeSlots(c) {
		return 1
	}
	return 0
}

// mountsKeepTaskOn reports whether a task of c stays on w because w can mount and another worker can't. The
// submitter's host keeps a lone task for that reason only if the task uses the project's path.
func (c *Class) mountsKeepTaskOn(w *Worker) bool {
	return !c.key.lone || !c.isSubmitter(w) || c.key.usesPath
}

// canMount reports whether w can mount a project. A worker that runs images has proved that it can.
func (w *Worker) canMount() bool { return w.Info.Images != "" }

// leavesToMounts reports whether t, a task of a list, should avoid w because w can't mount its project
// at the path that its files use, and another worker can, or has run a task of the list.
func (s *Scheduler) leavesToMounts(t *Task, w *Worker) bool {
	c := t.Class
	return c.key.keepsToMounts && t.Bound == nil && !w.canMount() && (c.hasUsedMounts || s.hasOther(t, (*Worker).canMount))
}

// explainMounts reports the action KeptHere if t is the first task of its class, and leaves out a
// worker that can't mount.
func (s *Scheduler) explainMounts(t *Task) {
	c := t.Class
	if !c.key.keepsToMounts || c.hasExplainedMounts {
		return
	}
	c.hasExplainedMounts = true

	for _, w := range s.Matching(c) {
		if s.leavesToMounts(t, w) {
			s.act(Action{Kind: KeptHere, Task: t, Worker: w, Why: ListUsesPath})
			return
		}
	}
}
