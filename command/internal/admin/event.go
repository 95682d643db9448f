package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/bus"
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/hostlist"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// EventCommand is "scagent event".
var EventCommand = cmdutil.WithOptions(eventFlags, runEvent)

// maxEventFileBytes is the size limit for event data read from a file. It exceeds the limit for an
// event, because whitespace in JSON is not sent.
const maxEventFileBytes = 2 * api.MaxEventDataBytes

// eventOptions are the arguments of event.
type eventOptions struct {
	cmdutil.Common
	target  tasks.Target
	timeout time.Duration
	send    api.SendRequest
}

func eventFlags(o *eventOptions, f *cmdflag.Set) {
	o.timeout = api.DefaultReplySeconds * time.Second

	f.StartGroup("Receivers")
	f.Bool(&o.target.All, "all", "send to all members, which is the default")
	f.Hosts(&o.target.On, "on", "`NAME,…`: send to these members, by name, ID or pattern (repeatable)")
	f.Text(&o.target.Where, "where", "send to the members that match `EXPR`, see: scagent help query")
	f.Hosts(&o.target.Except, "except", "`NAME,…`: do not send to these members (repeatable)")
	f.StartGroup("Replies")
	f.Bool(&o.send.Request, "request", "wait for replies, and print them")
	f.Duration(&o.timeout, "timeout", "wait up to `DURATION` for replies")
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		switch {
		case f.IsSet("timeout") && !o.send.Request:
			return errors.New("-timeout can only be used with -request")
		case o.timeout <= 0 || o.timeout > api.MaxReplySeconds*time.Second:
			return fmt.Errorf("invalid -timeout %s: expected more than 0 and at most %s", o.timeout, render.Duration(api.MaxReplySeconds*time.Second))
		case len(operands) == 0:
			return errors.New("missing event name")
		case len(operands) > 2:
			return fmt.Errorf("unexpected argument %q after the event's name and data; hint: quote data that contains spaces", phrase.Shorten(operands[2], 80))
		}

		o.target.All = o.target.All || len(o.target.On) == 0 && o.target.Where == ""
		o.send.Event = operands[0]
		o.send.Target = &o.target
		if o.send.Request {
			o.send.TimeoutSeconds = o.timeout.Seconds()
		}
		return cmp.Or(cmdflag.CheckWhere(f, o.target.Where), bus.Check(operands[0], o.target))
	}
}

// eventData parses the DATA operand, which is JSON or text, @FILE, or - for standard input.
func eventData(s string, stdin io.Reader) (d message.Data, err error) {
	source, content := "DATA", []byte(s)
	if path, ok := strings.CutPrefix(s, "@"); ok {
		source = path
		content, err = text.ReadFile(path, maxEventFileBytes)
	} else if s == "-" {
		source = "standard input"
		content, err = text.Read(stdin, source, maxEventFileBytes)
	}

	if err == nil && !utf8.Valid(content) { // files and stdin have already been checked
		err = fmt.Errorf("%s isn't valid JSON or UTF-8 text", source)
	}
	if err != nil {
		return d, err
	}

	d, err = message.FromJSON(agentcmd.JsonValue(string(content)))
	if err == nil && d.Len() > api.MaxEventDataBytes {
		err = fmt.Errorf("%s is too large: an event can carry at most %d bytes", source, api.MaxEventDataBytes)
	}
	return d, err
}

// runEvent sends an event on the bus.
func runEvent(e *cmdutil.Env, o *eventOptions, operands []string) (status int, err error) {
	if len(operands) == 2 {
		if o.send.Data, err = eventData(operands[1], e.Stdin); err != nil {
			return 0, cmdutil.UsageError{Err: err}
		}
	}

	cl, err := e.Connect(&o.Common)
	if err != nil {
		return 0, err
	}
	defer cl.Close()

	ctx, stop := e.Interruptible(context.Background())
	defer stop()

	if err := hostlist.Resolve(ctx, cl, &o.target, hostlist.Use{Warn: e.WarnOf, NeedsEach: true}); err != nil {
		return 0, err
	}

	send := sendEvent
	if o.send.Request {
		send = requestEvent
	}
	status, err = send(ctx, e, cl, o)
	if errors.Is(err, cmdutil.ErrInterrupted) {
		return cmdutil.ExitCancelled, nil
	}
	return status, err
}

// sendEvent sends the event, and lists the members that did not receive it.
func sendEvent(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *eventOptions) (int, error) {
	sent, err := cl.SendEvent(ctx, o.send)
	if err != nil {
		return 0, err
	}
	if o.JSON {
		err = e.WriteJSON(sent)
	}

	status := cmdutil.ExitOK
	labels := label.NewWorkers(&api.Submitted{})
	for _, r := range sent.Failed {
		e.Error("%s: %s", printable.Text(labels.ForNode(r.Name, r.ID)), printable.Text(r.Error))
		status = cmdutil.ExitFailed
	}
	return status, err
}

// requestEvent sends the event as a request, prints the replies as they come in, and lists the
// members that did not reply.
func requestEvent(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *eventOptions) (int, error) {
	out := follow.NewStreams(e)
	labels := label.NewWorkers(&api.Submitted{})
	lines := follow.NewLinePrinter(out, o.target.Several(), e.Color())
	status := cmdutil.ExitOK
	n := 0

	for r, err := range cl.RequestEvent(ctx, o.send) {
		if err != nil {
			return 0, err
		}

		label := printable.Text(labels.ForNode(r.Name, r.ID))
		switch {
		case o.JSON:
			json.NewEncoder(out.WriterOf(follow.Stdout)).Encode(r) // flush returns write errors
		case r.Error == "":
			b, err := r.Data.MarshalJSON()
			if err != nil {
				return 0, err
			}
			lines.PrintLine(label, n, follow.Stdout, b)
		}

		if r.Error != "" {
			status = cmdutil.ExitFailed
			out.Error("%s: %s", label, printable.Text(r.Error))
		}
		if err := out.Flush(); err != nil {
			return 0, err
		}
		n++
	}
	return status, nil
}
