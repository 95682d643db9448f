package jobflags

import (
	"context"
	"strings"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/command/internal/once"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// warnOf prints a warning about preparing the job, even with -q.
func (o *Job) warnOf(e *cmdutil.Env, text string) { o.show(e, message.Warning, text) }

func (o *Job) show(e *cmdutil.Env, level message.Level, text string) {
	if o.Notify != nil {
		o.Notify(text)
		return
	}

	o.image.line.clear()
	e.Messages().Print(level, "%s", printable.Text(text))
}

// informOf prints a message about preparing the job, unless text is empty or -q was given. If
// Notify is set, it receives the message even with -q.
func (o *Job) informOf(e *cmdutil.Env, level message.Level, text string) {
	if text != "" && (o.Notify != nil || !e.Quiet) {
		o.show(e, level, text)
	}
}

// Warner returns a function that prints a warning, except with -q. Its text may come from another host.
func Warner(e *cmdutil.Env) func(text string) {
	return func(text string) { e.Messages().Advise(message.Warning, "%s", printable.Text(text)) }
}

// WarnOfOpenPool warns that, in a pool without a secret, any host could get the files of -project
// or -image mine. It stays silent if the user has already been told that the pool is open.
func (o *Job) WarnOfOpenPool(ctx context.Context, e *cmdutil.Env, c *client.Client) {
	var risks []string
	if o.HasProject() {
		risks = append(risks, "read and change your project's files")
	}
	if o.SendsPrograms() {
		risks = append(risks, "read the files of -image mine")
	}

	isHidden := e.Quiet && o.Notify == nil
	if len(risks) == 0 || isHidden {
		return
	}

	if info, err := c.Info(ctx); err == nil && once.OpenPoolIsNew(e, &info) {
		o.warnOf(e, "this pool has no secret, so any host that joins it can "+strings.Join(risks, ", and ")+"; hint: to secure it, see: scagent help secret")
	}
}
