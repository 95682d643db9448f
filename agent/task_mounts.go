package agent

import (
	"context"

	"github.com/scagent/scagent/agent/internal/mounts"
	"github.com/scagent/scagent/tasks"
)

// askMounts is master.Config.AskMounts.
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

// mountMismatch is the mounts.Check of this node. A node that runs no programs in images reveals nothing about its
// directories.
func (a *Agent) mountMismatch(list []tasks.Mount) tasks.Mismatch {
	if a.mounts == nil || a.mounts.NoImages() != nil {
		return tasks.Mismatch{}
	}
	return a.runners.Environments.MountMismatch(list)
}

// askProjectPath is master.Config.AskProjectPath.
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

// projectMismatch is the mounts.CheckProject of this node. Without a worker it has no objection, and gets no task.
func (a *Agent) projectMismatch(q mounts.Project) tasks.Mismatch {
	if a.mounts == nil || a.runners.Work.Projects == nil {
		return tasks.Mismatch{}
	}

	if err := a.runners.Work.Projects.WhyNotShown(q.Project, q.InImage); err != nil {
		return tasks.Mismatch{Code: tasks.MismatchNoMount, Needs: q.Project.Path, Detail: err.Error()}
	}
	return tasks.Mismatch{}
}
