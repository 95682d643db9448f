package agent

import (
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/backup"
)

// WriteBackup serves /v1/backup.
func (b backend) WriteBackup(w io.Writer) error {
	if err := b.running(); err != nil {
		return err
	}
	if b.journal == nil {
		return api.BadRequest("a temporary agent has no state to back up")
	}

	source := backup.Source{StateDir: b.home.StateDir, Node: b.id.ID, Journal: b.journal, Blobs: b.contents.Blobs, Keeper: b.keeper}
	if err := source.WriteTar(b.ctx, w); err != nil {
		b.logger.Warn("agent: backup failed", "err", err) // the client may see only a broken connection
		return fmt.Errorf("can't back up the agent's state: %w", err)
	}

	b.logger.Info("agent: backup sent")
	return nil
}
