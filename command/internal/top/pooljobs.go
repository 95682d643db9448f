package top

import (
	"context"
	"errors"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/render"
)

// A request for the pool's jobs goes to every master, so the interval between requests grows with
// the pool. The web page uses the same rule.
const (
	poolJobsEvery     = 10 * time.Second
	poolJobsPerMember = 100 * time.Millisecond

	// poolJobsTimeout is long enough for the agent to wait for many unresponsive masters.
	poolJobsTimeout = time.Minute
)

// poolJobs is the view that lists the unfinished jobs of all agents. It replaces the panes while it
// is open.
type poolJobs struct {
	list
	open bool

	asking     bool      // a request is under way
	answeredAt time.Time // zero until the first request has ended

	holders  string   // how many slots each owner uses
	warnings []string // why jobs are missing
}

// poolJobsDue reports whether it is time to refresh the list of the pool's jobs.
func (m *model) poolJobsDue(now time.Time) bool {
	if !m.pool.open || m.help || m.pool.asking {
		return false
	}

	members := len(m.lists[paneMembers].unfiltered)
	pause := max(poolJobsEvery, time.Duration(members)*poolJobsPerMember)
	return now.Sub(m.pool.answeredAt) >= pause
}

// requestPoolJobs asks for the pool's jobs, if it is time to do so. It is a separate request
// because an unresponsive master delays it.
func (w *watcher) requestPoolJobs(ctx context.Context, c *client.Client) {
	m := w.model
	if !m.poolJobsDue(time.Now()) {
		return
	}

	m.pool.asking = true
	w.start(ctx, func() func() {
		ctx, cancel := context.WithTimeout(ctx, poolJobsTimeout)
		defer cancel()
		all, err := c.PoolJobs(ctx)
		return func() { m.pool.store(&all, err, time.Now()) }
	})
}

// store stores the outcome of a request.
func (p *poolJobs) store(all *api.PoolJobs, err error, now time.Time) {
	p.asking = false
	p.answeredAt = now

	p.holders = render.SlotsByOwner(all.Jobs)
	p.warnings = render.UnlistedAgents(all)
	if err != nil {
		p.warnings = []string{poolJobsErrorText(err)}
	}

	p.unfiltered = poolJobsOf(all.Jobs)
	p.applyFilter()
}

func poolJobsErrorText(err error) string {
	var refusal *api.Error
	if errors.As(err, &refusal) && refusal.Code == api.CodeWorkerToken {
		return "this host has only a worker token, so list the pool's jobs on a host that can submit"
	}
	return "can't list the pool's jobs: " + cmdmsg.Summary(err.Error())
}

// pressPoolJobs handles a key while the view is open.
func (m *model) pressPoolJobs(k string, now time.Time) {
	p := &m.pool

	switch k {
	case "o":
		p.open = false
	case "Esc":
		p.open = p.filter != "" // as in the panes, Esc first clears the filter
		p.filter = ""
		p.applyFilter()
	case "/":
		m.typing = true
	case "Enter":
		m.showPoolJob(now)
	case "c", "r", "h", "p", "j":
		m.notice = "press enter to open the job first"
	default:
		if by := rowsMoved(k, p.visible); by != 0 {
			p.moved = true
			p.choose(p.at + by)
		}
	}
}

// showPoolJob switches to the panes, with the selected job in view. It does so by setting the
// filter, which also finds a job that isn't among the newest.
func (m *model) showPoolJob(now time.Time) {
	j, isSelected := m.pool.current().(*poolJob)
	if !isSelected {
		return
	}
	if j.ID.IsZero() {
		m.notice = "can't open this job here: agent " + j.Agent + " doesn't share its ID"
		return
	}

	m.pool.open = false
	m.focus = paneRuns
	m.notice = "press esc to see all of this agent's jobs again"

	m.lists[paneRuns].filter = j.ID.Short()
	m.answered[paneRuns] = lastAnswer{}
	m.applyFilters(now)
}
