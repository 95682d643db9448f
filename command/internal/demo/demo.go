package demo

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"runtime"
	"time"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
)

// timeout bounds the whole demo. Slow and emulated hosts need more than a minute.
const timeout = 3 * time.Minute

var errTimeout = fmt.Errorf("timed out after %v", timeout)

// Runner runs a scagent command and returns its exit status.
type Runner func(e *cmdutil.Env, args []string) int

// Command returns the action of `scagent demo`, which runs its commands with runLine.
func Command(runLine Runner) cmdutil.Action {
	return cmdutil.WithOptions(defineFlags, func(e *cmdutil.Env, o *options, _ []string) (int, error) {
		return runDemo(e, o, runLine)
	})
}

type options struct {
	keep     bool
	logLevel string
}

func defineFlags(o *options, f *cmdflag.Set) {
	o.logLevel = "WARN"
	f.Bool(&o.keep, "keep", "keep the pool running until you press Ctrl-C, and print how to use it")
	f.Choice(&o.logLevel, "log-level", "`TRACE|DEBUG|INFO|WARN|ERR`: log messages of this level and above to standard error")
}

// demo is the state of one run of the demo.
type demo struct {
	env     *cmdutil.Env
	runLine Runner
	dir     string // a temporary directory that contains sampleFiles
	pool    *pool  // runs everything except the failover
	results results
}

func runDemo(e *cmdutil.Env, o *options, runLine Runner) (int, error) {
	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	dir, err := os.MkdirTemp("", "scagent-demo-")
	if err != nil {
		return 0, err
	}
	defer os.RemoveAll(dir)

	p := &pool{dir: dir, cluster: "demo-" + rand.Text()[:16]}
	p.logger, _ = agentcmd.NewLogger(e.Stderr, o.logLevel)
	defer p.close()

	bounded, cancel := context.WithTimeoutCause(ctx, timeout, errTimeout)
	defer cancel()
	d := &demo{env: e, runLine: runLine, dir: dir, pool: p}
	d.run(bounded)

	if d.results.ok() {
		d.printNextSteps(o.keep)
	}
	fmt.Fprint(e.Stdout, d.results.report())

	switch {
	case !d.results.ok():
		return cmdutil.ExitFailed, nil
	case o.keep:
		return cmdutil.ExitOK, keep(ctx, e, p)
	}
	return cmdutil.ExitOK, nil
}

// run starts the pool, shows the tour and runs the hidden checks.
func (d *demo) run(ctx context.Context) {
	d.say("This demo runs a temporary pool of five hosts, all inside this process on 127.0.0.1.")
	d.verify(ctx, "start the pool", func() error { return d.pool.startAll(ctx) })
	d.verify(ctx, "create the sample files", func() error { return writeTexts(d.dir, sampleFiles) })
	if !d.results.ok() {
		return
	}
	d.runCheck(ctx, workersReady, hidden)

	for _, s := range tour(runtime.GOOS) {
		d.heading(ctx, s.heading)
		for _, c := range s.checks {
			d.runCheck(ctx, c, shown)
		}
	}

	// After the kill, the keepers take a few seconds to elect a leader. The hidden checks use the
	// other pool, so they can fill that time.
	f := newFailover(d)
	defer f.pool.close()
	d.heading(ctx, "Kill a host in the middle of a job")
	err := f.killLeader(ctx)
	d.runHiddenChecks(ctx)
	if err == nil {
		err = f.awaitJob(ctx)
	}
	d.record(ctx, "a job survives the loss of the keepers' leader", err)
}

// runCheck runs the commands of a check on the main pool, and stops at the first that fails.
func (d *demo) runCheck(ctx context.Context, c check, v visibility) {
	d.verify(ctx, c.name, func() error {
		for _, cmd := range c.commands {
			if _, err := d.execute(ctx, d.pool, cmd, v); err != nil {
				return err
			}
		}
		return nil
	})
}

// verify runs do as a check with the given name, unless the demo has been stopped.
func (d *demo) verify(ctx context.Context, name string, do func() error) {
	if ctx.Err() != nil {
		d.results.stopped = context.Cause(ctx)
		return
	}
	d.record(ctx, name, do())
}

// record adds the result of a check. A check that Ctrl-C cut short doesn't count as failed.
func (d *demo) record(ctx context.Context, name string, err error) {
	if err != nil && ctx.Err() != nil {
		d.results.stopped = context.Cause(ctx)
		if !errors.Is(d.results.stopped, errTimeout) {
			return
		}
	}
	d.results.add(name, err)
}
