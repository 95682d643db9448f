package agent

import (
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/backup"
)

// writeBackup serves /v1/backup.
func (a *Agent) writeBackup(w io.Writer) error {
	if err := a.running(); err != nil {
		return err
	}
	if a.journal == nil {
		return api.BadRequest("a temporary agent has no state to back up")
	}

	source := backup.Source{StateDir: a.home.StateDir, Node: a.id.ID, Journal: a.journal, Blobs: a.contents.Blobs, Keeper: a.keeper}
	if err := source.WriteTar(a.ctx, w); err != nil {
		a.logger.Warn("agent: backup failed", "err", err) // the client may see only a broken connection
		return fmt.Errorf("can't back up the agent's state: %w", err)
	}

	a.logger.Info("agent: backup sent")
	return nil
}
