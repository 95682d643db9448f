package demo

import (
	"context"
	"fmt"
	"net/netip"
	"runtime"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/admin"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// keep implements -keep. It serves the pool's dashboard and prints how to use the pool, and then
// waits until ctx ends.
func keep(ctx context.Context, e *cmdutil.Env, p *pool) error {
	cl, err := p.client()
	if err != nil {
		return err
	}

	if err := forgetFailures(ctx, cl); err != nil {
		return fmt.Errorf("remove the demo's failed jobs: %w", err)
	}

	pageAddress, stop, err := admin.StartPage(ctx, netip.MustParseAddrPort("127.0.0.1:0"), cl)
	if err != nil {
		return err
	}
	defer stop()

	export := chooser(runtime.GOOS)("export", "set")
	variables := fmt.Sprintf("  %s SCAGENT_ADDR=%s", export, p.addr())
	if p.tokenFile != "" {
		variables += fmt.Sprintf("\n  %s SCAGENT_TOKEN_FILE=%s", export, p.tokenFile)
	}

	address, _ := pageAddress(nil)
	fmt.Fprintf(e.Stdout, `
The pool keeps running until you press Ctrl-C.
To see its dashboard, open this link on this machine within a minute:
  %s
To use the pool from another terminal:
%s
  scagent members
  scagent submit -all -- hostname
  scagent ui
`, address, variables)
	<-ctx.Done()
	return nil
}

// forgetFailures removes the jobs that the hidden checks have failed on purpose, which the dashboard
// would list as needing attention.
func forgetFailures(ctx context.Context, cl *client.Client) error {
	const moreThanTheDemoRuns = 200
	jobs, err := cl.Runs(ctx, moreThanTheDemoRuns)
	if err != nil {
		return err
	}

	for _, job := range jobs {
		if job.Failed == 0 {
			continue
		}
		if _, err := cl.Forget(ctx, job.Run, true); err != nil {
			return err
		}
	}
	return nil
}
