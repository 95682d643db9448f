package render

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// PoolJobOwner returns the owner of a job. If its record has none, it returns "?@" and the agent's
// name.
func PoolJobOwner(j *api.PoolJob) string { return cmp.Or(j.Owner, "?@"+j.Agent) }

// waitNotes are appended to the names of jobs that are waiting for one of these reasons.
var waitNotes = map[tasks.WaitCode]string{
	tasks.WaitSchedule: " (schedule)",
	tasks.WaitTime:     " (starts later)",
	tasks.WaitHeld:     " (held)",
	tasks.WaitLimit:    " (at its limit)",
}

// PoolJobName returns the name of a job, with a note if it is a schedule, starts later, is held,
// or has reached a shared limit.
func PoolJobName(j *api.PoolJob) string { return cmp.Or(j.Name, j.Command, "-") + waitNotes[j.Wait] }

// SlotsByOwner says how many slots each owner's jobs use, starting with the owner who uses the
// most.
func SlotsByOwner(jobs []api.PoolJob) string {
	slots := map[string]int{}
	for _, j := range jobs {
		slots[PoolJobOwner(&j)] += j.Slots
	}

	owners := slices.SortedFunc(maps.Keys(slots), func(a, b string) int { return cmp.Or(slots[b]-slots[a], cmp.Compare(a, b)) })
	for i, owner := range owners {
		owners[i] = fmt.Sprintf("%s uses %d", owner, slots[owner])
	}
	return firstNames(owners)
}

// UnlistedAgents returns warnings about the agents whose jobs are missing from the list, because
// they didn't respond.
func UnlistedAgents(all *api.PoolJobs) (lines []string) {
	if len(all.Silent) > 0 {
		lines = append(lines, "the list omits jobs on agents that didn't respond: "+firstNames(all.Silent))
	}
	return lines
}

func firstNames(names []string) string {
	const named = 20
	text := strings.Join(names[:min(len(names), named)], ", ")
	return printable.Text(text) + If(len(names) > named, fmt.Sprintf(" and %d more", len(names)-named))
}
