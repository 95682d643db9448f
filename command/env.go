package command

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"

	"golang.org/x/term"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/home"
)

// Exit statuses of every command. exit.go has the others, most of them for submit, map and wait.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

// Env is the environment of a command: its streams, its variables and its terminal.
type Env struct {
	Stdin          io.Reader
	Stdout, Stderr io.Writer
	Getenv         func(string) string
	// Terminal reports whether standard output is a terminal.
	Terminal bool
	// Width is the number of columns of that terminal; 0: unknown.
	Width int
	// InTerminal and ErrTerminal report whether standard input and standard error are terminals.
	InTerminal, ErrTerminal bool
	// Signals delivers the signals that ask to stop, until stop is called. With
	// reload, it also delivers SIGHUP, which asks to read the configuration again.
	Signals func(reload bool) (c <-chan os.Signal, stop func())
	// HangsUp reports whether the process has a terminal, which sends SIGHUP when it is
	// closed. nil: it has none.
	HangsUp func() bool
	// Exit ends the process when a command is blocked. nil: the command stays blocked.
	Exit func(status int)

	quiet      bool          // -q was given
	patience   time.Duration // overrides restartPatience unless 0
	termAnswer time.Duration // overrides termAnswer unless 0

	findAgent func(addr string) (*client.Client, error) // overrides client.Find unless nil
}

// NewEnv returns the Env of this process.
func NewEnv() *Env {
	isTerminal := func(f *os.File) bool { return term.IsTerminal(int(f.Fd())) }
	width, _, _ := term.GetSize(int(os.Stdout.Fd())) // 0 after an error
	return &Env{
		Stdin: os.Stdin, Stdout: os.Stdout, Stderr: os.Stderr, Getenv: os.Getenv,
		Terminal: isTerminal(os.Stdout), Width: width, InTerminal: isTerminal(os.Stdin), ErrTerminal: isTerminal(os.Stderr),
		Signals: signals, HangsUp: hangsUp, Exit: os.Exit,
	}
}

// color reports whether escapes may be written to standard output.
func (e *Env) color() bool {
	return e.Terminal && e.Getenv("NO_COLOR") == "" && e.Getenv("TERM") != "dumb"
}

// note writes a message to standard error.
func (e *Env) note(format string, a ...any) {
	fmt.Fprintf(e.Stderr, "scagent: "+format+"\n", a...)
}

// inform is note, but writes nothing with -q.
func (e *Env) inform(format string, a ...any) {
	if !e.quiet {
		e.note(format, a...)
	}
}

// informOf is inform for a text that may come from another node.
func (e *Env) informOf(text string) { e.inform("%s", clean(text)) }

// confirm asks a question, and reports whether the answer is yes.
func (e *Env) confirm(question string) bool {
	fmt.Fprint(e.Stderr, question+" [y/N] ")
	answer, _ := bufio.NewReader(e.Stdin).ReadString('\n') // without an answer it is no
	answer = strings.ToLower(strings.TrimSpace(answer))
	return answer == "y" || answer == "yes"
}

// errClosed is returned by write when the reader has closed standard output.
var errClosed = errors.New("standard output is closed")

// write writes a result.
func (e *Env) write(text string) error {
	_, err := io.WriteString(e.Stdout, text)
	return writeError("", err)
}

// writeError returns errClosed if the reader of a pipe is gone, and any other error with a prefix.
func writeError(prefix string, err error) error {
	switch {
	case errors.Is(err, syscall.EPIPE):
		return errClosed
	case err != nil:
		return fmt.Errorf("%s%w", prefix, err)
	}
	return nil
}

// fail prints an error and returns the exit status. It prints nothing if standard output is
// closed.
func (e *Env) fail(err error) int {
	if errors.Is(err, errClosed) {
		return exitPipe
	}
	e.note("%s", clean(err.Error()))
	return exitFailed
}

// writeJSON writes a result as one line of JSON.
func (e *Env) writeJSON(v any) error {
	b, err := json.Marshal(v)
	if err != nil {
		return err
	}
	return e.write(string(b) + "\n")
}

// print writes a result as a line of JSON or as text.
func (e *Env) print(asJSON bool, v any, text string) error {
	if asJSON {
		return e.writeJSON(v)
	}
	return e.write(text)
}

// interruptible returns a context that a signal cancels, with errInterrupted as its cause. The
// caller must call stop.
func (e *Env) interruptible(parent context.Context) (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancelCause(parent)
	ignore := e.onSignal(func(os.Signal) { cancel(errInterrupted) })
	return ctx, func() {
		ignore()
		cancel(nil)
	}
}

// onSignal calls f with each signal that asks to stop, until end is called.
func (e *Env) onSignal(f func(os.Signal)) (end func()) {
	signals, stop := e.Signals(false)
	endCalls := onEach(signals, f)
	return func() {
		stop()
		endCalls()
	}
}

// onEach calls f with each signal, until end is called.
func onEach(signals <-chan os.Signal, f func(os.Signal)) (end func()) {
	return background(context.Background(), func(ctx context.Context) {
		for {
			select {
			case s := <-signals:
				f(s)
			case <-ctx.Done():
				return
			}
		}
	})
}

// connect finds the agent that a command uses.
func (e *Env) connect(o *common) (*client.Client, error) {
	c, err := e.find(o.addr)
	if err != nil {
		return nil, err
	}
	return c.ByJob(), nil // for all commands, the first id of a job stands for its retries too
}

// find returns the client of an address, as client.Find does.
func (e *Env) find(addr string) (*client.Client, error) {
	if e.findAgent != nil {
		return e.findAgent(addr)
	}
	return client.Find(addr)
}

// mayStart reports whether a command may start an agent of its own after connect returned
// err: no agent runs, and the user named none.
func (e *Env) mayStart(o *common, err error) bool {
	return !e.hasChosenAgent(o) && errors.Is(err, home.ErrNoAgent)
}

// hasChosenAgent reports whether the user chose an agent.
func (e *Env) hasChosenAgent(o *common) bool { return o.addr != "" || e.Getenv("SCAGENT_ADDR") != "" }

// columns is the largest width of a list; 0: no limit, for a file or another program.
func (e *Env) columns() int {
	if !e.Terminal {
		return 0
	}
	return max(e.Width, 1)
}

// signals is Env.Signals of this process. If the process was started with SIGHUP ignored, as by
// nohup, SIGHUP stays ignored unless reload is set.
func signals(reload bool) (<-chan os.Signal, func()) {
	c := make(chan os.Signal, 4)
	signal.Notify(c, os.Interrupt, syscall.SIGTERM)
	if reload || !signal.Ignored(syscall.SIGHUP) {
		signal.Notify(c, syscall.SIGHUP)
	}
	return c, func() { signal.Stop(c) }
}
