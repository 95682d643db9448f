package jobcmd

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/console"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ExecCommand is "scagent exec".
var ExecCommand = cmdutil.WithAgentOfJob(execFlags, runExec)

type execOptions struct {
	cmdutil.Common
	argv []string // the command to run; empty for a shell
}

// plainExec is the advice for the flags with which docker and kubectl ask for a terminal.
const plainExec = "scagent exec ID, which connects your terminal automatically"

func execFlags(o *execOptions, f *cmdflag.Set) {
	o.DefineAddr(f)
	f.Mixed = false
	f.Others = map[string]string{"it": plainExec, "ti": plainExec, "i": plainExec, "t": plainExec, "tty": plainExec, "stdin": plainExec}
	f.Finish = o.setOperands
}

// setOperands reads the id and the command. As in submit, the -- before the command is optional.
func (o *execOptions) setOperands(operands []string) error {
	if len(operands) == 0 {
		return errors.New("missing task ID; hint: list the running tasks with: scagent tasks -state running")
	}

	o.argv = operands[1:]
	switch {
	case len(o.argv) == 0:
	case o.argv[0] == "--":
		o.argv = o.argv[1:]
	case strings.HasPrefix(o.argv[0], "-"):
		return fmt.Errorf("unexpected flag %.80q after the ID; hint: put flags before the ID", o.argv[0])
	}
	return CheckIDs(operands[:1])
}

// runExec runs a command inside a task, and returns its exit status.
func runExec(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *execOptions, operands []string) (int, error) {
	id, err := FindID(ctx, e, cl, operands[0])
	if err != nil {
		return 0, err
	}

	run := execPlain
	if e.InTerminal && e.Terminal {
		run = execOnTerminal
	}

	result, err := run(ctx, e, cl, id, api.ExecRequestOf(o.argv))
	if errors.Is(err, context.Canceled) || errors.Is(err, cmdutil.ErrInterrupted) {
		return cmdutil.ExitCancelled, nil
	}
	if err != nil {
		return 0, cmdutil.WriteError("", err)
	}

	if result.Reason != tasks.Exit && result.Error != "" {
		e.Messages().Advise(cmdmsg.Error, "%s", printable.Text(result.Error))
	}

	status := api.TaskStatus{State: tasks.StateDone, Reason: result.Reason, ExitCode: result.ExitCode, Signal: result.Signal}
	return outcome.ExitStatus(&status), nil
}

// execOnTerminal runs a command in the task, connected to the user's terminal. Ctrl-C is passed on
// as a key press, and a signal to this process kills the command.
func execOnTerminal(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID, req api.ExecRequest) (none api.ExecResult, _ error) {
	con, err := console.Open(e)
	if err != nil {
		return none, err
	}
	terminal := con.Terminal()
	req.Terminal = &terminal

	ctx, stopSignals := e.Interruptible(ctx)
	defer stopSignals()

	x, err := cl.Exec(ctx, id, req)
	if err != nil {
		return none, err
	}
	defer x.Close()

	if err := con.MakeRaw(); err != nil {
		return none, err
	}
	defer con.Restore()

	stopResizing := con.OnResize(x.Resize)
	defer stopResizing()
	return x.Attach(e.Stdin, e.Stdout, e.Stderr)
}

// execPlain runs a command without a terminal.
func execPlain(ctx context.Context, e *cmdutil.Env, cl *client.Client, id tasks.ID, req api.ExecRequest) (api.ExecResult, error) {
	x, err := cl.Exec(ctx, id, req)
	if err != nil {
		return api.ExecResult{}, err
	}
	defer x.Close()

	stopSignals := passSignals(e, x)
	defer stopSignals()
	return x.Attach(e.Stdin, e.Stdout, e.Stderr)
}

// passSignals asks the remote command to stop at the first signal. At the second signal, or after
// cmdutil.CancelTimeout, it closes the connection, which kills the command.
func passSignals(e *cmdutil.Env, x *client.Execution) (stop func()) {
	signals, ignore := e.Signals(false)

	return cmdutil.Background(context.Background(), func(ctx context.Context) {
		defer ignore()

		select {
		case s := <-signals:
			go x.Stop(stopReasonOf(s)) // on a dead connection, this blocks until Close
		case <-ctx.Done():
			return
		}

		select {
		case <-signals:
		case <-time.After(cmdutil.CancelTimeout):
		case <-ctx.Done():
		}
		x.Close()
	})
}

func stopReasonOf(s os.Signal) tasks.StopReason {
	if s == os.Interrupt {
		return tasks.StopInterrupt
	}
	return tasks.StopCancel
}
