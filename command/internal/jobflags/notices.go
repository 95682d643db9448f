package jobflags

import (
	"context"
	"strings"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/once"
)

// warnOf shows a notice about the preparation of the job, even with -q.
func (o *Job) warnOf(e *cmdutil.Env, text string) {
	if o.Notify != nil {
		o.Notify(text)
		return
	}

	o.image.line.clear()
	e.WarnOf(text)
}

// informOf is warnOf for a notice that -q hides. The text may be empty.
func (o *Job) informOf(e *cmdutil.Env, text string) {
	if text != "" && (o.Notify != nil || !e.Quiet) {
		o.warnOf(e, text)
	}
}

// WarnOfOpenPool warns that any host could get the project or the programs of this host. It stays silent if the user
// has already been told that the pool is open.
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
		o.warnOf(e, "this pool has no secret, so any host that joins it can "+strings.Join(risks, ", and ")+"; to secure it: scagent invite")
	}
}
