package jobflags

import (
	"strings"

	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/tasks"
)

// Placement says which workers may get a task.
type Placement struct {
	Target tasks.Target
	Local  agentcmd.LocalOptions // selects the pool on a host without an agent
}

// ChooseFlags defines the flags of submit and map that choose among the workers.
func (o *Job) ChooseFlags(f *cmdflag.Set) {
	f.Text(&o.Target.Prefer, "prefer", "prefer workers for which `EXPR` is true, or has a larger value")
	f.Words(&o.Target.Except, "except", "`NAME,…`: do not run on these workers (repeatable)")
	f.Bool(&o.Target.Trusted, "trusted", "do not run on hosts that have only a worker token")
	f.Bool(&o.Target.Force, "force", "with -on, also use workers that were set unavailable")
	f.Duration(&o.RunOptions.WaitWorkers, "wait-workers", "wait up to `DURATION` while no worker matches a new task")
}

// JoinLists joins the names that were split at a comma inside of brackets, as in web[1-3,7].
func JoinLists(parts []string) []string {
	if len(parts) == 0 {
		return nil
	}
	return tasks.SplitNames(strings.Join(parts, ","))
}
