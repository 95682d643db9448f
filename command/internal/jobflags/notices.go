package jobflags

import (
	"context"
	"strings"

	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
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

// WarnOfOpenPool says if any host could get the project or the programs of this host.
func (o *Job) WarnOfOpenPool(ctx context.Context, e *cmdutil.Env, c *client.Client) {
	var risks []string
	if o.HasProject() {
		risks = append(risks, "read and change the files of the project")
	}
	if o.SendsPrograms() {
		risks = append(risks, "read the files of -image mine")
	}
	if len(risks) == 0 {
		return
	}

	if info, err := c.Info(ctx); err == nil && info.Posture != "secured" {
		o.informOf(e, "this pool has no secret, so any host that joins it can "+strings.Join(risks, ", and ")+"; to secure it: scagent invite")
	}
}
