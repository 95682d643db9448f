package follow

import (
	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/reuse"
)

// reuseCount counts the tasks that were reused, and those that ran.
type reuseCount struct {
	reuse.Tally
}

func (c *reuseCount) add(t *api.TaskStatus) {
	switch {
	case t.Reused:
		c.Reused++
	case t.StartedAt != nil:
		c.AddRun(reuse.Reason(t.Cause.OrZero().NotReused))
	}
}

// report prints the counts if the results show that the job uses -reuse. With always, it prints
// them as long as any task has run.
func (c *reuseCount) report(out *Streams, always bool) {
	if c.Reused > 0 || c.Ran > 0 && (always || c.HasReasons()) {
		out.Status("%s", &c.Tally)
	}
}
