package master

import (
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/schedule"
)

// LeftOut names the workers that the target meant at the submission, and that got no task because they are too old, or
// because of its setup, its image or its lack of an image. It is one line with the reasons, or empty.
func (r *Run) LeftOut() string {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	if r.extra == nil {
		return ""
	}
	return r.extra.leftOut
}

// LeftOutAtStart is LeftOut for the time at which a run with a Start selected its workers. It is empty for other runs,
// and before that time.
func (r *Run) LeftOutAtStart() (string, error) {
	if r.Options.Start == nil {
		return "", nil
	}

	rec, err := r.loadStartRecord()
	return rec.WorkersLeftOut, err
}

// leftOut has the workers that a target leaves out, by the reasons of schedule.Class.LeavesOut.
type leftOut map[string][]*schedule.Worker

// leftOutLocked returns the workers that are left out now. Only a target for each worker that matches has any.
func (ro *roster) leftOutLocked(target *tasks.Target, c *schedule.Class) leftOut {
	wantsEach := bindsTasks(*target) && len(target.On) == 0 && target.Percent == 0
	if !wantsEach {
		return nil
	}

	byReason := leftOut{}
	for _, w := range ro.workers {
		if !w.Listed {
			continue
		}
		if why := c.LeavesOut(&w.Worker); why != "" {
			byReason[why] = append(byReason[why], &w.Worker)
		}
	}
	return byReason
}

// tooOld returns the workers of l that need an upgrade.
func (l leftOut) tooOld() leftOut {
	old := maps.Clone(l)
	maps.DeleteFunc(old, func(why string, _ []*schedule.Worker) bool { return !schedule.IsTooOld(why) })
	return old
}

// line returns the names of the workers with their reasons, or "".
func (l leftOut) line() string {
	if len(l) == 0 {
		return ""
	}

	var parts []string
	for _, why := range slices.Sorted(maps.Keys(l)) {
		workers := l[why]
		schedule.SortWorkers(workers)
		parts = append(parts, joinNames(workers)+tasks.Plural(len(workers), " is ", " are ")+why)
	}
	return strings.Join(parts, "; ")
}
