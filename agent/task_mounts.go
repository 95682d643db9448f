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
