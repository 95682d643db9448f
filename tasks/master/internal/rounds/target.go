package rounds

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/schedule"
)

// TargetChange replaces parts of the target of a retry. String returns it as options of the command line.
type TargetChange interface {
	fmt.Stringer
	Apply(tasks.Target) tasks.Target
	NamesWorkers() bool
	OnlyExcludes() bool

	// Allowed returns the ids of the workers that may run the tasks of s. present lists the ids of
	// the workers that the job's tasks are on.
	Allowed(s tasks.Submission, present []string) ([]string, error)
}

// target returns the target for retrying a job that isn't a batch. s is the submission of the
// newest round. Tasks for which the changed target has no worker are removed from the plan.
func (p *Plan) target(s *tasks.Submission, change TargetChange) (tasks.Target, error) {
	workers, err := p.workers()
	if err != nil {
		return tasks.Target{}, err
	}

	target, err := p.targetAmong(workers, s, change)
	if errors.Is(err, tasks.ErrNoMatch) && change.OnlyExcludes() {
		return p.targetOfFirstRun(workers, *s, change)
	}
	return target, err
}

// targetOfFirstRun computes the retry's target from the first run's target and workers, as if no
// earlier retry had moved the tasks.
func (p *Plan) targetOfFirstRun(workers []taskWorker, s tasks.Submission, change TargetChange) (tasks.Target, error) {
	first, err := p.FirstRun()
	if err != nil {
		return tasks.Target{}, err
	}

	for _, t := range p.tasks {
		if t.position < len(first.Tasks) {
			id := first.Tasks[t.position].Worker
			workers[t.position] = taskWorker{id: id, bound: id != ""}
		}
	}

	s.Target = first.Target
	return p.targetAmong(workers, &s, change)
}

// targetAmong computes the retry's target, given the worker at each position. It can fail only if
// change isn't nil.
func (p *Plan) targetAmong(workers []taskWorker, s *tasks.Submission, change TargetChange) (_ tasks.Target, err error) {
	changed := s.Target
	if change != nil {
		changed = change.Apply(changed)
	}

	first := workers[p.tasks[0].position]
	switch {
	case !first.bound && schedule.BindsTasks(s.Target): // the job ended before its workers were selected
		return changed, nil
	case !first.bound && (change == nil || !change.NamesWorkers()):
		return p.unboundTarget(changed, workers), nil
	}

	var on []string
	for _, t := range p.tasks {
		on = append(on, workers[t.position].id)
	}
	if change != nil {
		if on, err = p.moveTasks(s, change, workers); err != nil {
			return tasks.Target{}, err
		}
	}

	target := dispatch.WithoutSelection(s.Target)
	target.Named = dispatch.GivenNames(changed)
	target.On = on
	target.Except = nil
	return target, nil
}

// taskWorker is the worker of the newest task at a position of a job.
type taskWorker struct {
	id    string // empty if the task isn't bound and has had no attempt
	bound bool
}

// workers returns the worker at each position of the job.
func (p *Plan) workers() ([]taskWorker, error) {
	j := p.job
	workers := make([]taskWorker, j.size)
	for _, r := range j.rounds {
		rec, err := j.source.Submission(r.ID)
		if err != nil {
			return nil, err
		}
		for n, t := range rec.Tasks[:min(len(rec.Tasks), r.count)] {
			workers[r.position(n)] = taskWorker{id: t.Worker, bound: t.Worker != ""}
		}
	}

	for position, w := range workers {
		if w.bound {
			continue
		}
		t, err := j.source.Task(j.newestAt(position))
		if err != nil {
			return nil, err
		}
		workers[position].id = t.WorkerID
	}
	return workers, nil
}

// otherWorkers returns the workers of the tasks that the plan does not repeat.
func (p *Plan) otherWorkers(workers []taskWorker) (ids []string) {
	repeated := make([]bool, len(workers))
	for _, t := range p.tasks {
		repeated[t.position] = true
	}

	for position, w := range workers {
		if w.id != "" && !repeated[position] {
			ids = append(ids, w.id)
		}
	}
	return ids
}

// unboundTarget returns the target for tasks that any matching worker may run. The tasks of one job stay on
// different workers.
func (p *Plan) unboundTarget(t tasks.Target, workers []taskWorker) tasks.Target {
	if t.N > 0 || t.Where != "" || len(p.tasks) > 1 {
		t.N = len(p.tasks)
	}
	if p.isRound {
		t.Except = slices.Concat(t.Except, p.otherWorkers(workers))
	}
	return t
}

// moveTasks returns the worker for each planned task under a changed target. A task stays on its
// worker if the target still includes that worker. Otherwise it moves to a worker in the target
// that has no task of this job. If there is none, the task is dropped from the plan.
func (p *Plan) moveTasks(s *tasks.Submission, change TargetChange, workers []taskWorker) (on []string, err error) {
	var present []string
	for _, w := range workers {
		present = append(present, w.id)
	}

	allowed, err := change.Allowed(*s, present)
	if err != nil {
		return nil, err
	}

	isAllowed := make(map[string]bool, len(allowed))
	for _, id := range allowed {
		isAllowed[id] = true
	}
	hasTask := make(map[string]bool, len(workers))
	for _, w := range workers {
		hasTask[w.id] = true
	}
	free := slices.DeleteFunc(allowed, func(id string) bool { return hasTask[id] })

	var kept []plannedTask
	for _, t := range p.tasks {
		worker := workers[t.position].id
		if !isAllowed[worker] {
			if len(free) == 0 {
				continue
			}
			worker, free = free[0], free[1:]
		}
		kept = append(kept, t)
		on = append(on, worker)
	}

	if len(kept) == 0 {
		return nil, wording.NoMatch("%s leaves no worker for the tasks to retry; note: a worker gets only one task of a job; "+
			"hint: name a worker whose task failed, or one that had none", change)
	}
	p.tasks = kept
	return on, nil
}
