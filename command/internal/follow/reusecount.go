package follow

import (
	"cmp"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// reuseCount counts the tasks that were reused, and those that ran.
type reuseCount struct {
	reused, ran int
	notKept     string // why the first such result cannot be reused
}

func (c *reuseCount) add(t *api.TaskStatus) {
	c.notKept = cmp.Or(c.notKept, t.Cause.OrZero().NotReusable)

	switch {
	case t.Reused:
		c.reused++
	case t.StartedAt != nil:
		c.ran++
	}
}

// report prints the counts if any task was reused, or always.
func (c *reuseCount) report(out *Streams, always bool) {
	if c.notKept != "" {
		out.Note("a result is not kept for -reuse, because %s", printable.Text(c.notKept))
	}
	if c.reused > 0 || always && c.ran > 0 {
		out.Note("%d reused, %d ran", c.reused, c.ran)
	}
}
