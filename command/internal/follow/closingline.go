package follow

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ClosingLine sums up a project's job on a terminal, because the user sees neither where it ran nor
// that local files have changed:
//
//	scagent: finished on n2 in 3.2s, 4 files changed
//
// The zero value is ready to use.
type ClosingLine struct {
	hosts    map[string]bool
	lastHost string
	failed   int
	tasks    int

	queued, finished time.Time // the earliest and the latest
}

// Add records a task that has ended.
func (c *ClosingLine) Add(t *api.TaskStatus) {
	if hasRun := t.Worker != "" && t.QueuedAt != nil && t.FinishedAt != nil && !t.Reused; !hasRun {
		return
	}

	if c.hosts == nil {
		c.hosts = map[string]bool{}
		c.queued = t.QueuedAt.Time
	}
	c.hosts[t.Worker] = true
	c.lastHost = t.Worker

	c.tasks++
	if outcome.ExitStatus(t) != cmdutil.ExitOK {
		c.failed++
	}

	if t.QueuedAt.Before(c.queued) {
		c.queued = t.QueuedAt.Time
	}
	if t.FinishedAt.After(c.finished) {
		c.finished = t.FinishedAt.Time
	}
}

// Print prints the line if standard error is a terminal, and a task has run.
func (c *ClosingLine) Print(e *cmdutil.Env, files delivery.Tally) {
	if !e.ErrTerminal || c.tasks == 0 {
		return
	}

	verb := "finished"
	if c.failed == c.tasks {
		verb = "failed"
	}

	where := printable.Text(c.lastHost)
	if len(c.hosts) > 1 {
		where = fmt.Sprint(len(c.hosts), " hosts")
	}

	changed := "no files"
	if n := files.Written + files.Removed; n > 0 {
		changed = fmt.Sprint(n, tasks.Plural(n, " file", " files"))
	}
	e.Status("%s on %s in %s, %s changed", verb, where, roughly(c.finished.Sub(c.queued)), changed)
}

// roughly formats a duration with tenths of a second, or with whole seconds from a minute on.
func roughly(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.1fs", max(0, d).Seconds())
	}
	return render.Duration(d.Round(time.Second))
}
