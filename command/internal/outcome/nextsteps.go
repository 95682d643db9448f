package outcome

import (
	"github.com/scagent/scagent/command/internal/message"
	"github.com/scagent/scagent/tasks"
)

// SuggestRetry prints the commands that show and rerun the failed tasks of a list. It prints nothing
// if no task has failed, and cancelled tasks don't count. The agent must still have the job.
func (n *Tally) SuggestRetry(p message.Printer, job tasks.ID) {
	failed := n.Bad - n.Cancelled
	if failed == 0 {
		return
	}

	p.Hint("see the %s with: scagent status %s", tasks.Plural(failed, "failure", "failures"), job.Short())
	p.Hint("rerun %s with: scagent retry -wait %s", tasks.Plural(failed, "it", "them"), job.Short())
}
