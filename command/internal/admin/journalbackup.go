package admin

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// runBackup copies the state of the running agent to a directory.
func runBackup(e *cmdutil.Env, o *cmdutil.Common, dir string) error {
	cl, err := e.Connect(o)
	if err != nil {
		return err
	}
	defer cl.Close()

	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	info, err := cl.Info(ctx)
	if err != nil {
		return err
	}
	if err := backup.CheckDestination(dir, info.StateDir); err != nil {
		return err
	}

	archive, err := cl.Backup(ctx)
	if cmdutil.LacksRoute(err) {
		return cmdutil.OldAgentError{What: "journal backup"}
	}
	if err != nil {
		return err
	}
	defer archive.Close()

	if err := backup.Unpack(archive, dir); err != nil {
		return err
	}

	keepers, _ := cl.Keepers(ctx) // the backup is valid without this answer
	return describeBackup(e, dir, info.ID, &keepers)
}

// describeBackup says how to use a backup, and whether it has the jobs of the pool.
func describeBackup(e *cmdutil.Env, dir, node string, keepers *api.Keepers) error {
	isKeeper := slices.ContainsFunc(keepers.Keepers, func(k api.Keeper) bool { return k.ID == node })
	_, err := os.Stat(filepath.Join(dir, backup.ReplicaDir))
	hasPool := err == nil

	start := "start the agent with: -state-dir " + tasks.QuoteWord(dir)
	switch {
	case hasPool:
		e.Note("the backup is complete, with the jobs of the pool; to use it, %s; if all keepers are lost, then run: scagent keep -recover", start)
	case isKeeper:
		return fmt.Errorf("the backup in %s lacks the jobs of the pool, because the agent of this keeper is too old; upgrade and restart it, and make a new backup", dir)
	default:
		e.Note("the backup is complete; to use it, %s", start)
	}

	switch {
	case hasPool && !keepers.Majority:
		e.Warn("this keeper has no leader, so the backup may lack recent jobs; see: scagent keep")
	case !hasPool && len(keepers.Keepers) > 0:
		e.Warn("the detached jobs of the pool are with its keepers; to save them, run this on %s", printable.Text(keepers.Keepers[0].Name))
	}
	return nil
}
