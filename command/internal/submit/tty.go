package submit

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/console"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/keys"
)

// notWithTTY are the flags that -tty excludes.
var notWithTTY = []struct {
	flags []string
	why   string
}{
	{[]string{"js", "func", "py", "node", "task"}, "only a command, -shell, -file or -git can have a terminal"},
	{[]string{"detach", "every", "key", "limit"}, "the task ends with this command; hint: open a shell in a detached task with: scagent exec ID"},
	{[]string{"json", "json-stream", "group", "fold"}, "the output goes straight to the terminal"},
	{[]string{"stdin"}, "-tty already sends what you type"},
	{[]string{"retry", "attempts", "out-temp"}, "a task with a terminal runs only once"},
}

// checkTTY returns a usage error if -tty conflicts with another flag. It must follow openTTY's test
// for a terminal, because an ignored -tty conflicts with nothing.
func (o *Options) checkTTY() error {
	if !o.tty {
		return nil
	}

	if err := o.conflictWithTTY(); err != nil {
		// The flag may come from an alias or an options file, where the user can't just drop it.
		return cmdutil.UsageError{Err: fmt.Errorf("%w; hint: to run without a terminal, add -tty=false", err)}
	}
	return nil
}

func (o *Options) conflictWithTTY() error {
	if o.RunOptions.Reuse {
		return fmt.Errorf("%s can't be used with -tty, because the result depends on what you type", o.TypedReuseFlag())
	}

	for _, not := range notWithTTY {
		if given := o.Flags.Given(not.flags...); len(given) > 0 {
			return fmt.Errorf("-tty can't be used with %s, because %s", given[0], not.why)
		}
	}
	if o.Target.Several() {
		return errors.New("-tty works with only one worker; hint: name a single worker with -on, or add -one")
	}
	return nil
}

// ttySession connects the user's terminal to the task's terminal. Without -tty it is nil, and its
// methods do nothing.
type ttySession struct {
	env     *cmdutil.Env
	console *console.Console
	stream  string // the name of the stream that carries the task's standard input
	keys    keys.Writer
	typing  bool // keystrokes are being forwarded to the task
}

// openTTY returns the session of -tty, or nil. If the command has no terminal, or runs in its
// background, it removes the flag from o. The same alias then works at a prompt, in a pipe and in a
// script.
func (o *Options) openTTY(e *cmdutil.Env) (*ttySession, error) {
	if !o.tty || !console.Exists(e) || console.IsInBackground(e) {
		o.tty = false
		o.Flags.Forget("tty")
		return nil, nil
	}

	if err := o.checkTTY(); err != nil {
		return nil, err
	}

	c, err := console.Open(e)
	if err != nil {
		return nil, fmt.Errorf("-tty: %w", err)
	}

	name := make([]byte, 32)
	rand.Read(name)
	return &ttySession{env: e, console: c, stream: hex.EncodeToString(name)}, nil
}

// addTo makes a request ask for the terminal.
func (t *ttySession) addTo(task *tasks.Task, options *api.OptionsSpec) {
	if t == nil {
		return
	}

	terminal := t.console.Terminal()
	task.Terminal = &terminal
	task.StdinStream = t.stream

	once := 1
	options.Attempts = &once
}

// connect starts sending the task's standard input to the agent. Call end to stop that and restore
// the terminal. Errors in the stream are reported through the task.
func (t *ttySession) connect(ctx context.Context, c *client.Client) (end func()) {
	if t == nil {
		return func() {}
	}

	r, w := io.Pipe()
	t.keys = keys.Writer{To: w}
	stopSending := cmdutil.Background(ctx, func(ctx context.Context) {
		context.AfterFunc(ctx, func() { r.Close() }) // net/http waits for a Read that has begun
		c.PutStream(ctx, t.stream, r)
	})
	stopResizing := t.console.OnResize(func(rows, columns uint16) { t.keys.Resize(rows, columns) })

	return func() {
		t.console.Restore()
		stopSending()
		stopResizing()
	}
}

// event puts the terminal in raw mode at the task's first output, and restores it at the result.
// Ctrl-C therefore still cancels a task that is waiting for a worker or its setup, and the transfer
// of its files.
func (t *ttySession) event(e *api.StreamEvent, out *follow.Streams) {
	switch {
	case t == nil:
	case e.Type == api.StreamResult:
		out.Flush() // the next Flush returns the error again
		t.console.Restore()
	case e.Type == api.StreamOutput && e.Stream == follow.Stdout && !t.typing:
		t.typing = true
		if err := t.console.MakeRaw(); err != nil {
			out.Warn("%v", err)
		}
		go io.Copy(t.keys, t.env.Stdin) // nothing waits for it, because a Read of a terminal has no deadline
	}
}
