package master

import (
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/schedule"
)

// LeftOut names the workers that the target meant at the submission, and that got no task because they are too old, or
// because of its setup, its mounts, its image or its lack of an image. It is one line with the reasons, or empty.
func (r *Run) LeftOut() string { return leftOut(r.LeftOutWorkers()).line() }

// LeftOutWorkers is LeftOut as fields.
func (r *Run) LeftOutWorkers() []tasks.LeftOutWorker {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	if r.extra == nil {
		return nil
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

// LeftOutWorkersAtStart is LeftOutAtStart as fields. A run that an older version has started has none.
func (r *Run) LeftOutWorkersAtStart() ([]tasks.LeftOutWorker, error) {
	if r.Options.Start == nil {
		return nil, nil
	}

	rec, err := r.loadStartRecord()
	return rec.LeftOutList, err
}

// leftOut has the workers that a target leaves out, with the reasons of schedule.Class.LeftOut.
type leftOut []tasks.LeftOutWorker

// leftOutLocked returns the workers that are left out now. Apart from those in answers, only a target for each worker
// that matches has any.
func (ro *roster) leftOutLocked(target *tasks.Target, c *schedule.Class, answers mountAnswers) leftOut {
	wantsEach := schedule.BindsTasks(*target) && len(target.On) == 0 && target.Percent == 0
	if !wantsEach && len(answers) == 0 {
		return nil
	}

	reason := func(w *schedule.Worker) tasks.Mismatch {
		if wantsEach && !answers.excludes(w) {
			return c.LeftOut(w)
		}
		return answers[w.ID]
	}

	var workers []*schedule.Worker
	for _, w := range ro.workers {
		if w.Listed && reason(&w.Worker).Found() {
			workers = append(workers, &w.Worker)
		}
	}
	schedule.SortWorkers(workers)

	var list leftOut
	for _, w := range workers {
		list = append(list, tasks.LeftOutWorker{ID: w.Info.ID, Name: w.Info.Name, Reason: reason(w)})
	}
	return list
}

// noticeLeftOutLocked tells the followers which of some workers get no tasks of c.
func (r *Run) noticeLeftOutLocked(c *schedule.Class, workers ...*schedule.Worker) {
	var list leftOut
	for _, w := range workers {
		if why := c.LeftOut(w); why.Found() {
			list = append(list, tasks.LeftOutWorker{ID: w.ID, Name: w.Info.Name, Reason: why})
		}
	}

	if len(list) > 0 {
		text := "skipping some workers: " + list.line()
		r.noticeLocked(text, text)
	}
}

// tooOld returns the workers of l that need an upgrade.
func (l leftOut) tooOld() leftOut {
	return slices.DeleteFunc(slices.Clone(l), func(w tasks.LeftOutWorker) bool { return w.Reason.Code != tasks.MismatchTooOld })
}

// line returns the names of the workers with their reasons, or "".
func (l leftOut) line() string {
	if len(l) == 0 {
		return ""
	}

	byReason := map[string][]string{}
	reasons := map[string]tasks.Mismatch{}
	for _, w := range l {
		why := wording.Mismatch(w.Reason)
		reasons[why] = w.Reason
		byReason[why] = append(byReason[why], w.Name)
	}

	var parts []string
	for _, why := range slices.Sorted(maps.Keys(byReason)) {
		names := byReason[why]
		parts = append(parts, joinFirst(names)+" "+wording.Predicate(reasons[why], len(names)))
	}
	return strings.Join(parts, ", and ")
}
