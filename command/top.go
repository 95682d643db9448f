package command

import (
	"context"
	"errors"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/top"
)

func topFlags(o *common, f *flagSet) {
	f.others = map[string]string{"json": "scagent members -json or scagent tasks -json"}
	o.defineAddr(f)
}

// runTop shows the pool in the terminal.
func runTop(e *Env, o *common, _ []string) (int, error) {
	if !e.Terminal || e.Getenv("TERM") == "dumb" {
		return 0, usageError{errors.New("standard output is no terminal; use scagent members or scagent tasks, with -json for programs")}
	}
	connect := func() (*client.Client, error) { return e.connect(o) }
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
	return exitOK, top.Watch(ctx, top.Config{Screen: screen, Connect: connect, Explain: details, Signals: signals})
}
