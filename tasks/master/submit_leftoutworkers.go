package master

import (
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/schedule"
)

// LeftOut lists the workers that the target selected at the submission, but that got no task. A
// worker is left out if it is too old or untrusted, if it lacks a function's interpreter, or because
// of the task's setup, mounts, image or lack of an image. The result is one line with the reasons,
// or "".
func (r *Run) LeftOut() string { return leftOut(r.LeftOutWorkers()).line() }

// LeftOutWorkers returns the same information as LeftOut, in structured form.
func (r *Run) LeftOutWorkers() []tasks.LeftOutWorker {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	if r.extra == nil {
		return nil
	}
	return r.extra.leftOut
}

// LeftOutAtStart is like LeftOut, but for the time at which a run with a Start selected its
// workers. It returns "" for other runs, and before that time.
func (r *Run) LeftOutAtStart() (string, error) {
	if r.Options.Start == nil {
		return "", nil
	}

	rec, err := r.loadStartRecord()
	return rec.WorkersLeftOut, err
}

// LeftOutWorkersAtStart returns the same information as LeftOutAtStart, in structured form. It
// returns nothing for a run whose record has only the sentence.
func (r *Run) LeftOutWorkersAtStart() ([]tasks.LeftOutWorker, error) {
	if r.Options.Start == nil {
		return nil, nil
	}

	rec, err := r.loadStartRecord()
	return rec.LeftOutList, err
}

// leftOut lists the workers that a target selects but that get no task, with the reasons from
// schedule.Class.LeftOut.
type leftOut []tasks.LeftOutWorker

// leftOutLocked returns the workers that the target currently leaves out. Workers that have refused
// a mount in answers are always included. Others are only included if the target asks for a task on
// every matching worker.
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

// noticeLeftOutLocked tells the followers which of the given workers won't get tasks of class c,
// and why.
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
