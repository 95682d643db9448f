package jobflags

import (
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// warnOf prints a warning about preparing the job, even with -q.
func (o *Job) warnOf(e *cmdutil.Env, text string) {
	if text != "" {
		o.show(e, cmdmsg.Warning, text)
	}
}

func (o *Job) show(e *cmdutil.Env, level cmdmsg.Level, text string) {
	if o.Notify != nil {
		o.Notify(text)
		return
	}

	o.image.line.clear()
	e.Messages().Print(level, "%s", printable.Text(text))
}

// informOf prints a message about preparing the job, unless text is empty or -q was given. If
// Notify is set, it receives the message even with -q.
func (o *Job) informOf(e *cmdutil.Env, level cmdmsg.Level, text string) {
	if text != "" && (o.Notify != nil || !e.Quiet) {
		o.show(e, level, text)
	}
}

// Warner returns a function that prints a warning that concerns no result, except with -q. Its text may come from another host.
func Warner(e *cmdutil.Env) func(text string) {
	return func(text string) { e.Messages().Advise(cmdmsg.Warning, "%s", printable.Text(text)) }
}
