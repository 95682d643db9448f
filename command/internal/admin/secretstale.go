package admin

import (
	"context"
	"fmt"
	"os"
	"time"

	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// staleCheckTimeout is how long "scagent secret" waits for the agent in checkSecretInForce.
const staleCheckTimeout = 3 * time.Second

// checkSecretInForce returns an error if the file at path is out of date: "scagent remove" has
// replaced the secret, and this host's agent could not update the file. It returns nil if no agent
// answers.
func checkSecretInForce(e *cmdutil.Env, path string) error {
	cl, err := e.Find(e.Getenv("SCAGENT_ADDR"))
	if err != nil {
		return nil
	}

	ctx, cancel := context.WithTimeout(context.Background(), staleCheckTimeout)
	defer cancel()
	info, err := cl.Info(ctx)
	if err != nil || info.StaleSecretFile == nil {
		return nil
	}

	named, _ := os.Stat(path) // SameFile is false for a missing file
	stale, _ := os.Stat(info.StaleSecretFile.Path)
	if !os.SameFile(named, stale) {
		return nil
	}
	return fmt.Errorf("%s still contains the old secret, which scagent remove has replaced; note: the agent can't update the file: %s"+
		"; hint: make it writable for the agent, wait a few seconds, and try again", path, printable.Text(info.StaleSecretFile.Cause))
}
