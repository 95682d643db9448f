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

// describeBackup tells the user how to restore a backup, and whether it includes the keepers' jobs.
func describeBackup(e *cmdutil.Env, dir, node string, keepers *api.Keepers) error {
	isKeeper := slices.ContainsFunc(keepers.Keepers, func(k api.Keeper) bool { return k.ID == node })
	_, err := os.Stat(filepath.Join(dir, backup.ReplicaDir))
	hasPool := err == nil

	start := "start the agent with: -state-dir " + tasks.QuoteWord(dir)
	switch {
	case hasPool:
		e.Status("backup complete, including the keepers' jobs; hint: to restore it, %s; hint: if all keepers are lost, then run: scagent keep -recover", start)
	case isKeeper:
		return fmt.Errorf("the backup in %s doesn't include the keepers' jobs, although this host is a keeper; hint: check the keepers with: scagent keep", dir)
	default:
		e.Status("backup complete; hint: to restore it, %s", start)
	}

	switch {
	case hasPool && !keepers.Majority:
		e.Warn("recent jobs may be missing from the backup, because this keeper has no leader; hint: check the keepers with: scagent keep")
	case !hasPool && len(keepers.Keepers) > 0:
		e.Warn("the backup doesn't include detached jobs that the keepers store; hint: to back them up, run this command on %s", printable.Text(keepers.Keepers[0].Name))
	}
	return nil
}
