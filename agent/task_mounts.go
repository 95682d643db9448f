package agent

import (
	"context"

	"github.com/scagent/scagent/agent/internal/mounts"
	"github.com/scagent/scagent/tasks"
)

// askMounts asks a worker why it can't mount the directories in list. It returns the zero value if
// the worker can, or doesn't answer. It implements master.Config.AskMounts.
func (a *Agent) askMounts(ctx context.Context, node string, list []tasks.Mount) tasks.Mismatch {
	if node == a.id.ID {
		return a.mountMismatch(list)
	}

	why, err := mounts.Ask(ctx, a.conns.Client, node, list)
	if err != nil {
		a.logger.Debug("agent: question about mounts failed", "id", node, "err", err)
	}
	return why
}

// mountMismatch returns the reason why this node can't mount the directories in list, or the zero
// value. A node that can't run images always returns the zero value, so that it reveals nothing
// about its directories.
func (a *Agent) mountMismatch(list []tasks.Mount) tasks.Mismatch {
	if a.mounts == nil || a.mounts.NoImages() != nil {
		return tasks.Mismatch{}
	}
	return a.runners.Environments.MountMismatch(list)
}

// askProjectPath asks a worker why it can't mount the project of t at its original path. It
// implements master.Config.AskProjectPath.
func (a *Agent) askProjectPath(ctx context.Context, node string, t *tasks.Task) tasks.Mismatch {
	q := mounts.Project{Project: t.Project, InImage: t.Image != nil}
	if node == a.id.ID {
		return a.projectMismatch(q)
	}

	why, err := mounts.AskProject(ctx, a.conns.Client, node, q)
	if err != nil {
		a.logger.Debug("agent: question about a project failed", "id", node, "err", err)
	}
	return why
}

// projectMismatch returns the reason why this node can't mount a project at its original path, or
// the zero value. A node without a worker returns the zero value, because it gets no tasks anyway.
func (a *Agent) projectMismatch(q mounts.Project) tasks.Mismatch {
	if a.mounts == nil || a.runners.Work.Projects == nil {
		return tasks.Mismatch{}
	}

	if err := a.runners.Work.Projects.WhyNotShown(q.Project, q.InImage); err != nil {
		return tasks.Mismatch{Code: tasks.MismatchNoMount, Needs: q.Project.Path, Detail: err.Error()}
	}
	return tasks.Mismatch{}
}
