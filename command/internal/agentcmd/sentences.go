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

	// Failures have a limit of their own, so that a flood of successes doesn't hide them.
	succeeded, failed *throttle
}

func newNarrator(out cmdmsg.Printer) *log.Logger {
	const tooFast = " too fast to list each one; hint: to log them all, use -log-level INFO"
	return logs.New(&narrator{
		out:       out,
		succeeded: newThrottle(out, "tasks are ending"+tooFast),
		failed:    newThrottle(out, "tasks are failing"+tooFast),
	})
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
		limit := n.failed
		if slices.ContainsFunc(e.Fields, isSuccess) {
			limit = n.succeeded
		}
		limit.say(ranSentence(e.Fields))
	case pkg == "hook":
		n.out.Status("hook %s", sentence(event, e.Fields))
	case pkg == "agent", pkg == "keeper": // the other packages log only their inner workings at this level
		n.out.Status("%s", sentence(event, e.Fields))
	}
	return nil
}

func isCommand(f logs.Field) bool { return f.Key == "command" }

func isSuccess(f logs.Field) bool { return f.Key == "reason" && f.Value == "ok" }

var causeKeys = []string{"err", "error", "cause", "reason", "text"}

// sentence returns an event with its fields, which go before any hint. A field that holds a cause
// follows a colon, and the others are put in parentheses. A switch appears only if it is on.
func sentence(event string, fields []logs.Field) string {
	var details []string
	cause := ""
	for _, f := range fields {
		switch name := strings.ReplaceAll(f.Key, "_", " "); {
		case slices.Contains(causeKeys, f.Key):
			cause += ": " + f.Value
		case f.Value == "true":
			details = append(details, name)
		case f.Value != "false":
			details = append(details, name+" "+f.Value)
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

	who := cmp.Or(value["owner"], value["name"])
	ending := ": " + strings.ReplaceAll(value["reason"], "_", " ")
	switch value["reason"] {
	case "not_found", "not_executable", "setup_failed", "refused":
		return printable.Text(fmt.Sprintf("couldn't start %q for %s%s", value["command"], who, ending))
	case "ok":
		ending = ""
	case "exit":
		ending = ": exit status " + value["exit"]
	case "signal":
		ending = ": killed by " + value["signal"]
	}
	return printable.Text(fmt.Sprintf("ran %q for %s in %s%s", value["command"], who, value["took"], ending))
}
