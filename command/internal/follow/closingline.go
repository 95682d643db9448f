package follow

import (
	"fmt"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ClosingLine prints a summary of a -project job on a terminal. Without it, the user wouldn't see
// where the job ran or that local files have changed:
//
//	scagent: finished on n2 in 3.2s, 4 files changed
//
// The zero value is ready to use.
type ClosingLine struct {
	// IsOfEarlierJob makes the line show how long the job took. Otherwise it shows how long the user
	// has waited for this command, which includes the upload and the download.
	IsOfEarlierJob bool

	hosts    map[string]bool
	lastHost string
	failed   int
	tasks    int

	queued, finished time.Time // when the first task was queued, and when the last one finished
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
		changed = fmt.Sprint(n, phrase.Plural(n, " file", " files"))
	}

	took := time.Since(e.Began)
	if c.IsOfEarlierJob {
		took = c.finished.Sub(c.queued)
	}
	e.Status("%s on %s in %s, %s changed", verb, where, roughly(took), changed)
}

// roughly formats d to a tenth of a second, or to whole seconds if it is a minute or more.
func roughly(d time.Duration) string {
	if d < time.Minute {
		return fmt.Sprintf("%.1fs", max(0, d).Seconds())
	}
	return render.Duration(d.Round(time.Second))
}
