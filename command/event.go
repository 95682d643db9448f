package command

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
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxEventFileBytes bounds a file with data, which may have spaces that are not sent.
const maxEventFileBytes = 2 * api.MaxEventDataBytes

// eventOptions are the arguments of event.
type eventOptions struct {
	common
	target  tasks.Target
	timeout time.Duration
	send    api.SendRequest
}

func eventFlags(o *eventOptions, f *flagSet) {
	o.timeout = api.DefaultReplySeconds * time.Second
	f.group("Receivers")
	f.boolean(&o.target.All, "all", "all members, which is the default")
	f.words(&o.target.On, "on", "the members `NAME,…`, by name or id (repeatable)")
	f.str(&o.target.Where, "where", "the members that match `EXPR`, see: scagent help query")
	f.words(&o.target.Except, "except", "not the members `NAME,…` (repeatable)")
	f.group("Replies")
	f.boolean(&o.send.Request, "request", "wait for replies, and print them")
	f.duration(&o.timeout, "timeout", "wait for replies for at most `DURATION`")
	o.common.define(f)
	f.finish = func(operands []string) error {
		switch {
		case f.isSet("timeout") && !o.send.Request:
			return errors.New("-timeout goes with -request only")
		case o.timeout <= 0 || o.timeout > api.MaxReplySeconds*time.Second:
			return fmt.Errorf("-timeout is %s; want more than 0, and at most %s", o.timeout, shortDuration(api.MaxReplySeconds*time.Second))
		case len(operands) == 0:
			return errors.New("want the name of the event")
		case len(operands) > 2:
			return fmt.Errorf("unexpected argument %q; want a name and data; put data with spaces in quotes", shorten(operands[2], 80))
		}
		o.target.All = o.target.All || len(o.target.On) == 0 && o.target.Where == ""
		o.send.Event, o.send.Target = operands[0], &o.target
		if o.send.Request {
			o.send.TimeoutSeconds = o.timeout.Seconds()
		}
		return cmp.Or(checkWhere(f, o.target.Where), bus.Check(operands[0], o.target))
	}
}

// eventData returns the data of an operand: JSON or text, @FILE, or - for standard input.
func eventData(s string, stdin io.Reader) (d bus.Data, err error) {
	source, content := "DATA", []byte(s)
	if path, ok := strings.CutPrefix(s, "@"); ok {
		source = path
		content, err = text.ReadFile(path, maxEventFileBytes)
	} else if s == "-" {
		source = "standard input"
		content, err = text.Read(stdin, source, maxEventFileBytes)
	}
	if err == nil && !utf8.Valid(content) { // only an argument can be invalid
		err = fmt.Errorf("%s is neither JSON nor text in UTF-8", source)
	}
	if err != nil {
		return d, err
	}
	d, err = bus.FromJSON(jsonValue(string(content)))
	if err == nil && d.Len() > api.MaxEventDataBytes {
		err = fmt.Errorf("%s has more than %d bytes; an event carries no more", source, api.MaxEventDataBytes)
	}
	return d, err
}

// runEvent sends an event on the bus.
func runEvent(e *Env, o *eventOptions, operands []string) (status int, err error) {
	if len(operands) == 2 {
		if o.send.Data, err = eventData(operands[1], e.Stdin); err != nil {
			return 0, usageError{err}
		}
	}
	cl, err := e.connect(&o.common)
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	ctx, stop := e.interruptible(context.Background())
	defer stop()
	send := sendEvent
	if o.send.Request {
		send = requestEvent
	}
	status, err = send(ctx, e, cl, o)
	if errors.Is(err, errInterrupted) {
		return exitCancelled, nil
	}
	return status, err
}

// sendEvent sends the event, and lists the members that did not receive it.
func sendEvent(ctx context.Context, e *Env, cl *client.Client, o *eventOptions) (int, error) {
	sent, err := cl.SendEvent(ctx, o.send)
	if err != nil {
		return 0, err
	}
	if o.json {
		err = e.writeJSON(sent)
	}
	status := exitOK
	labels := newLabels(&api.Submitted{})
	for _, r := range sent.Failed {
		e.note("%s: %s", clean(labels.forNode(r.Name, r.ID)), clean(r.Error))
		status = exitFailed
	}
	return status, err
}

// requestEvent prints the replies on arrival, and lists the members that did not reply.
func requestEvent(ctx context.Context, e *Env, cl *client.Client, o *eventOptions) (int, error) {
	out, labels := newStreams(e), newLabels(&api.Submitted{})
	lines := &linePrinter{s: out, prefix: o.target.Several(), color: e.color()}
	status, n := exitOK, 0
	for r, err := range cl.RequestEvent(ctx, o.send) {
		if err != nil {
			return 0, err
		}
		label := clean(labels.forNode(r.Name, r.ID))
		switch {
		case o.json:
			json.NewEncoder(out.writerOf(stdout)).Encode(r) // flush returns write errors
		case r.Error == "":
			b, err := r.Data.MarshalJSON()
			if err != nil {
				return 0, err
			}
			lines.printLine(label, n, stdout, b)
		}
		if r.Error != "" {
			status = exitFailed
			out.say("%s: %s", label, clean(r.Error))
		}
		if err := out.flush(); err != nil {
			return 0, err
		}
		n++
	}
	return status, nil
}

func checkPatterns(patterns []string) error { return parseAll(patterns, bus.ParsePattern) }

// runMonitor prints the events of the pool.
func runMonitor(ctx context.Context, e *Env, cl *client.Client, o *common, patterns []string) (int, error) {
	ctx, stop := e.interruptible(ctx)
	defer stop()
	if err := printEvents(ctx, e, cl, o.json, convert[bus.Pattern](patterns)); !errors.Is(err, errInterrupted) {
		return 0, err
	}
	return exitOK, nil
}

// printEvents prints events until ctx ends. If the agent closes the stream because printEvents was too
// slow, it continues after the last event.
func printEvents(ctx context.Context, e *Env, cl *client.Client, asJSON bool, patterns []bus.Pattern) error {
	var last uint64
	for {
		stream, err := cl.Events(ctx, last, patterns...)
		if err != nil {
			return err
		}
		seen := last
		for err == nil {
			var ev api.Event
			if ev, err = stream.Next(); err == nil {
				last = ev.Seq
				err = e.print(asJSON, ev, formatEvent(&ev)+"\n")
			}
		}
		stream.Close()
		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !errors.Is(err, io.EOF):
			return err
		case last == seen:
			return errors.New("the agent hung up")
		}
	}
}

// maxEventData limits the characters of an event's data on its line.
const maxEventData = 1000

// formatEvent returns an event on one line.
func formatEvent(ev *api.Event) string {
	words := []string{ev.Time.UTC().Format("15:04:05.000"), ev.Event}
	if ev.Event == api.EventMissed {
		words = append(words, textIf(ev.Missed > 0, fmt.Sprint(ev.Missed)), plural(int(ev.Missed), "event", "events"))
	}
	words = append(words, prefixed("from ", ev.From), textIf(ev.Request, "(wants a reply)"))
	if ev.Data.Len() > 0 {
		if b, err := ev.Data.MarshalJSON(); err == nil { // it came as JSON
			words = append(words, shorten(string(b), maxEventData))
		}
	}
	if m := ev.Member; m != nil {
		words = append(words, m.Name, m.Status, strings.Join(m.Roles, ","), shortJSON(m.Data))
	}
	if t := ev.Task; t != nil {
		words = append(words, t.ID.String(), string(t.Kind), string(t.State), prefixed("on ", t.Worker))
		if t.State.Final() && exitStatus(t) != exitOK {
			words = append(words, "("+failureText(t)+")")
		}
	}
	return clean(joinNonEmpty(" ", words...))
}
