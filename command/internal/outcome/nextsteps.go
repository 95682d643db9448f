package outcome

import (
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// SuggestRetry prints hints with the commands that show and rerun the failed tasks of a map job.
// The agent must still have the job.
func (n *Tally) SuggestRetry(p cmdmsg.Printer, job tasks.ID) {
	n.SuggestNextSteps(p, job, "with: scagent retry -wait "+job.Short())
}

// SuggestNextSteps prints a hint on how to see a job's failures. Unless howToRerun is empty, a
// second hint says how to rerun them. It prints nothing if no task has failed, not counting
// cancelled tasks or those whose files weren't written, which a retry wouldn't run.
func (n *Tally) SuggestNextSteps(p cmdmsg.Printer, job tasks.ID, howToRerun string) {
	failed := n.Bad - n.Cancelled - n.unwritten
	if failed == 0 {
		return
	}

	p.Hint("see the %s with: scagent status %s", phrase.Plural(failed, "failure", "failures"), job.Short())
	if howToRerun != "" {
		p.Hint("rerun %s %s", phrase.Plural(failed, "it", "them"), howToRerun)
	}
}
