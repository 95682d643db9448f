package admin

import (
	"context"
	"errors"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/top"
)

// TopCommand is "scagent top".
var TopCommand = cmdutil.WithOptions(topFlags, runTop)

func topFlags(o *cmdutil.Common, f *cmdflag.Set) {
	f.Others = map[string]string{"json": "scagent members -json or scagent tasks -json"}
	o.DefineAddr(f)
}

// runTop shows the pool in the terminal.
func runTop(e *cmdutil.Env, o *cmdutil.Common, _ []string) (int, error) {
	if !e.Terminal || e.Getenv("TERM") == "dumb" {
		return 0, cmdutil.UsageError{Err: errors.New("top needs a terminal; hint: in a script, use scagent members or scagent tasks, which also accept -json")}
	}

	connect := func() (*client.Client, error) { return e.Connect(o) }
	cl, err := connect()
	if err != nil {
		return 0, err
	}
	defer cl.Close()

	ctx := context.Background()
	if _, err := cl.Info(ctx); err != nil { // once the screen is open, an error could not be printed
		return 0, err
	}

	signals, stop := e.Signals(false)
	defer stop()
	screen, err := top.Open()
	if err != nil {
		return 0, err
	}
	return cmdutil.ExitOK, top.Watch(ctx, top.Config{Screen: screen, Connect: connect, Explain: jobcmd.Condition, Signals: signals})
}
