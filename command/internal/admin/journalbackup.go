package admin

import (
	"context"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/agent/backup"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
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

	e.Inform("the backup is complete; to use it, start the agent with: -state-dir %s", tasks.QuoteWord(dir))
	if st, err := os.Stat(info.StateDir); err == nil && st.Mode()&0o001 != 0 && os.Geteuid() == 0 {
		e.Inform("if its tasks run as another user, first let that user pass through: chmod o+x %s", tasks.QuoteWord(dir))
	}
	if _, err := os.Stat(filepath.Join(info.StateDir, "pool", "journal")); err == nil {
		e.Inform("this host is a keeper, and its copy of the pool's jobs is left out; to save that, stop the agent and copy %s", info.StateDir)
	}
	return nil
}
