package master

import (
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// LeftOut names the workers that the target selected at the submission, and that got no task because of its setup,
// its image or its lack of an image. It is one line with the reasons, or empty.
func (r *Run) LeftOut() string {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	if r.extra == nil {
		return ""
	}
	return r.extra.leftOut
}

// leftOutLocked returns Run.LeftOut for a target that has been resolved to sel.
func (ro *roster) leftOutLocked(target *tasks.Target, sel *selection, c *schedule.Class) string {
	wantsEach := len(sel.bound) > 0 && len(target.On) == 0 && target.Percent == 0
	if !wantsEach {
		return ""
	}

	byReason := map[string][]*schedule.Worker{}
	for _, w := range ro.workers {
		if !w.Listed {
			continue
		}
		if why := c.LeavesOut(&w.Worker); why != "" {
			byReason[why] = append(byReason[why], &w.Worker)
		}
	}

	var parts []string
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		workers := byReason[why]
		schedule.SortWorkers(workers)
		parts = append(parts, joinNames(workers)+tasks.Plural(len(workers), " is ", " are ")+why)
	}
	return strings.Join(parts, "; ")
}
