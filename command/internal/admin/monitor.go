package admin

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/scagent/scagent/agent/api"
	busmessage "github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// MonitorCommand is "scagent monitor".
var MonitorCommand = cmdutil.WithAgent(cmdutil.OnlyCommon(checkPatterns), runMonitor)

func checkPatterns(patterns []string) error {
	return cmdflag.ParseAll(patterns, busmessage.ParsePattern)
}

// runMonitor prints the events of the pool.
func runMonitor(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cmdutil.Common, patterns []string) (int, error) {
	ctx, stop := e.Interruptible(ctx)
	defer stop()

	if err := printEvents(ctx, e, cl, o.JSON, lists.Convert[busmessage.Pattern](patterns)); !errors.Is(err, cmdutil.ErrInterrupted) {
		return 0, err
	}
	return cmdutil.ExitOK, nil
}

// printEvents prints events until ctx ends. If the agent closes the stream because printEvents was too
// slow, it continues after the last event.
func printEvents(ctx context.Context, e *cmdutil.Env, cl *client.Client, asJSON bool, patterns []busmessage.Pattern) error {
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
				err = e.Print(asJSON, ev, formatEvent(&ev)+"\n")
			}
		}
		stream.Close()

		switch {
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case !errors.Is(err, io.EOF):
			return err
		case last == seen:
			return errors.New("the agent closed the connection")
		}
	}
}

// maxEventData is the most characters of an event's data that formatEvent prints.
const maxEventData = 1000

// formatEvent returns an event on one line.
func formatEvent(ev *api.Event) string {
	words := []string{ev.Time.UTC().Format("15:04:05.000"), ev.Event}
	if ev.Event == api.EventMissed {
		words = append(words, render.If(ev.Missed > 0, fmt.Sprint(ev.Missed)), phrase.Plural(int(ev.Missed), "event", "events"))
	}
	words = append(words, render.Prefixed("from ", ev.From), render.If(ev.Request, "(wants a reply)"))

	if ev.Data.Len() > 0 {
		if b, err := ev.Data.MarshalJSON(); err == nil { // it was decoded from JSON
			words = append(words, phrase.Shorten(string(b), maxEventData))
		}
	}

	if m := ev.Member; m != nil {
		words = append(words, m.Name, m.Status, strings.Join(m.Roles, ","), shortJSON(m.Data))
	}
	if t := ev.Task; t != nil {
		words = append(words, t.ID.String(), string(t.Kind), string(t.State), render.Prefixed("on ", t.Worker))
		if t.State.Final() && outcome.ExitStatus(t) != cmdutil.ExitOK {
			words = append(words, "("+cmdmsg.Summary(outcome.TargetText(t))+")")
		}
	}

	return printable.Text(render.JoinNonEmpty(" ", words...))
}
