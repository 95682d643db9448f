package agentcmd

import (
	"cmp"
	"fmt"
	"log"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// speaksSentences reports whether an agent that writes to a terminal replaces its log with messages
// for a person.
func (o *Options) speaksSentences() bool {
	return o.from["log-level"] == "" && o.from["log-format"] == ""
}

// narrator is the log of an agent that a person is watching. It prints what ran, what changed on
// this host, and what needs action. The announcer prints who joined or left.
type narrator struct {
	mu  sync.Mutex
	out cmdmsg.Printer
	ran *throttle
}

func newNarrator(out cmdmsg.Printer) *log.Logger {
	return logs.New(&narrator{out: out, ran: newThrottle(out, "more tasks are running than fit here; hint: to log each of them, use -log-level INFO")})
}

func (n *narrator) Enabled(l logs.Level) bool { return l != logs.Debug }

func (n *narrator) Write(e logs.Entry) error {
	n.mu.Lock()
	defer n.mu.Unlock()

	switch pkg, event := cutPackage(e.Message); {
	case e.Level == logs.Err:
		n.out.Error("%s", sentence(event, e.Fields))
	case e.Level == logs.Warn:
		n.out.Warn("%s", sentence(event, e.Fields))
	case pkg == "worker" && slices.ContainsFunc(e.Fields, isCommand): // an attempt has ended
		n.ran.say(ranSentence(e.Fields))
	case pkg == "hook":
		n.out.Status("hook %s", sentence(event, e.Fields))
	case pkg == "agent", pkg == "keeper": // the other packages log only their inner workings at this level
		n.out.Status("%s", sentence(event, e.Fields))
	}
	return nil
}

func isCommand(f logs.Field) bool { return f.Key == "command" }

// sentence returns an event with its fields, which go before any hint. A field that holds a cause
// follows a colon, and the others are put in parentheses.
func sentence(event string, fields []logs.Field) string {
	var details []string
	cause := ""
	for _, f := range fields {
		switch f.Key {
		case "err", "error", "cause", "reason", "text":
			cause += ": " + f.Value
		default:
			details = append(details, strings.ReplaceAll(f.Key, "_", " ")+" "+f.Value)
		}
	}

	summary := cmdmsg.Summary(event)
	text := summary + render.If(len(details) > 0, " ("+strings.Join(details, ", ")+")") + cause + event[len(summary):]
	return printable.Text(text)
}

// ranSentence describes an attempt that has ended on this host, given the fields of its record.
func ranSentence(fields []logs.Field) string {
	value := map[string]string{}
	for _, f := range fields {
		value[f.Key] = f.Value
	}

	ending := ": " + strings.ReplaceAll(value["reason"], "_", " ")
	switch value["reason"] {
	case "ok":
		ending = ""
	case "exit":
		ending = ": exit status " + value["exit"]
	case "signal":
		ending = ": killed by " + value["signal"]
	}

	who := cmp.Or(value["owner"], value["name"])
	return printable.Text(fmt.Sprintf("ran %q for %s in %s%s", value["command"], who, value["took"], ending))
}
