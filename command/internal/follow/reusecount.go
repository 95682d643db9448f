package follow

import (
	"cmp"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// reuseCount counts the tasks that were reused, and those that ran.
type reuseCount struct {
	reuse.Tally
	notKept string // why the first such result cannot be reused
}

func (c *reuseCount) add(t *api.TaskStatus) {
	c.notKept = cmp.Or(c.notKept, t.Cause.OrZero().NotReusable)

	switch {
	case t.Reused:
		c.Reused++
	case t.StartedAt != nil:
		c.AddRun(reuse.Reason(t.Cause.OrZero().NotReused))
	}
}

// report prints the counts if any task shows that the job has -reuse, or always.
func (c *reuseCount) report(out *Streams, always bool) {
	if c.notKept != "" {
		out.Note("a result is not kept for -reuse, because %s", printable.Text(c.notKept))
	}
	if c.Reused > 0 || c.Ran > 0 && (always || c.HasReasons()) {
		out.Note("%s", &c.Tally)
	}
}
