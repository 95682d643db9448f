package calls

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"syscall"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
)

// Command is "scagent calls".
var Command = cmdutil.WithOwnParser(defineFlags, run)

// Fatal errors that have a fixed message.
var (
	errCallerLeft = newFailure(reasonCancelled, "cancelled")
	errJobStopped = newFailure(reasonCancelled, "the job was cancelled, and accepts no more calls")
)

// run runs "scagent calls". It reports errors as JSON on standard output, which is the stream that
// the Python or Node.js process reads.
func run(e *cmdutil.Env, args []string) (int, error) {
	o := &options{}
	_, err := cmdflag.New(defineFlags, o).Parse(args)
	if errors.Is(err, cmdflag.ErrHelp) {
		return 0, err
	}
	if err != nil {
		return cmdutil.ExitOwn, e.WriteJSON(reply{Error: newFailure(reasonUsage, "%v", err)})
	}

	out := newOutput()
	b := &bridge{options: o, out: out, ledger: newLedger(out), aborted: make(chan os.Signal, 1)}

	var writing sync.WaitGroup
	writing.Go(func() { out.run(e.Stdout, func() { b.abort(errCallerLeft) }) })
	defer writing.Wait()
	defer out.close()

	stopListening := b.listenForSignals(e)
	defer stopListening()

	go b.readRequests(e.Stdin) // nothing waits for it, because the caller keeps standard input open
	b.connectAndServe(*e)

	switch fatal := b.ledger.close(); fatal {
	case nil:
		return cmdutil.ExitOK, nil
	case errCallerLeft:
		return cmdutil.ExitCancelled, nil
	default:
		out.put(&reply{Error: fatal})
		return cmdutil.ExitOwn, nil
	}
}

// bridge holds the state for talking to the caller, which is the Python or Node.js process. Its
// fields are never reassigned.
type bridge struct {
	options *options
	out     *output
	ledger  *ledger

	aborted   chan os.Signal // replaces the real signals for the cmdutil.Interrupter
	abortOnce sync.Once

	scanRequests atomic.Uint64 // how many scan requests have been read
}

// abort cancels all calls and ends the command, as SIGTERM does for map.
func (b *bridge) abort(f *failure) {
	b.ledger.fail(f)
	b.abortOnce.Do(func() { b.aborted <- syscall.SIGTERM })
}

// listenForSignals aborts the command on SIGTERM. It ignores the signals that a terminal sends,
// such as SIGINT, because the parent process receives them too and may carry on.
func (b *bridge) listenForSignals(e *cmdutil.Env) (stop func()) {
	signals, stopSignals := e.Signals(false)
	stopCalls := cmdutil.OnEach(signals, func(s os.Signal) {
		if s == syscall.SIGTERM {
			b.abort(errCallerLeft)
		}
	})

	return func() {
		stopSignals()
		stopCalls()
	}
}

// readRequests parses each line of stdin and passes it to the ledger. An invalid line or the end of
// the input aborts the command.
func (b *bridge) readRequests(stdin io.Reader) {
	lines := bufio.NewReaderSize(stdin, 64<<10)
	for number := 1; ; number++ {
		line, err := lines.ReadBytes('\n')
		if err != nil {
			b.abort(errCallerLeft)
			return
		}

		r, err := parseRequest(line)
		if err == nil {
			b.countScan(r)
			err = b.ledger.accept(r)
		}
		if err != nil {
			b.abort(newFailure(reasonProtocol, "invalid line %d for scagent calls: %v; hint: use the same release of the package and the scagent binary", number, err))
		}
	}
}

// connectAndServe finds or starts an agent, and serves the calls. It records any error in the
// ledger as fatal.
func (b *bridge) connectAndServe(e cmdutil.Env) {
	builder, err := b.options.readShared(&e, func(text string) { b.out.noticeOnce(text, text) })
	if err != nil {
		b.ledger.fail(failureOf(err, reasonBadInput))
		return
	}

	if e.Getenv("SCAGENT_LOG_LEVEL") == "" { // messages written for "scagent map" would confuse a package's user
		e.Stderr = io.Discard
	}
	e.Quiet = true
	b.options.Notify = b.out.notice
	e.Signals = func(bool) (<-chan os.Signal, func()) { return b.aborted, func() {} }

	_, err = sender.With(&e, &b.options.Job, builder, func(ctx context.Context, sender *sender.Sender) (int, error) {
		if b.options.job != "" {
			return 0, b.readJob(ctx, sender)
		}

		b.out.notices.Project = sender.Out.Notices.Project
		b.out.notices.IsNew = sender.Out.Notices.IsNew

		s := &session{bridge: b, sender: sender, client: sender.Client, files: newFiles(sender, b.options.Exclude)}
		return 0, s.serve(ctx, sender.Stop)
	})
	if err != nil {
		b.ledger.fail(failureOf(err, reasonNoAgent))
	}
}

// failureOf converts err to a failure that can be sent in a reply. reason is the default for errors
// that don't imply a more specific one.
func failureOf(err error, reason string) *failure {
	var own *failure
	var rejected *api.Error
	var absent *client.NoAnswerError
	switch {
	case errors.As(err, &own):
		return own
	case errors.As(err, &absent): // omit the upload's name, which the user may not know
		return newFailure(reasonNoAgent, "%v", absent)
	case cmdutil.HasUnknownField(err):
		return newFailure(reasonTooOld, "%v", cmdutil.WithUpgradeHint(err))
	case errors.Is(err, tasks.ErrSealed):
		return errJobStopped
	case errors.As(err, &rejected):
		reason = rejected.Code
	}
	return newFailure(reason, "%v", err)
}
