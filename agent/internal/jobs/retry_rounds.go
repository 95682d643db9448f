package jobs

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// runOf returns the run with an id, or the run of the task with that id.
func (svc *Service) runOf(id tasks.ID) (*master.Run, error) {
	run, err := svc.backend.Run(id)
	if !errors.Is(err, tasks.ErrUnknown) {
		return run, err
	}

	t, err := svc.backend.Task(id)
	if err != nil {
		return nil, err
	}
	return svc.backend.Run(t.Run)
}

// jobOf returns the job that an id stands for, or nil. The caller then treats the id as that of a plain run or task,
// and so also finds out if it is unknown.
func (svc *Service) jobOf(id tasks.ID) (*master.Job, error) {
	run, err := svc.runOf(id)
	if err != nil {
		return nil, nil
	}

	job, err := run.Job(id)
	return job, svc.unknown(id, err)
}

// retriedJob is jobOf if the Ref includes rounds and the job has any. Otherwise it returns nil.
func (svc *Service) retriedJob(ref Ref) (*master.Job, error) {
	if !ref.Rounds {
		return nil, nil
	}

	job, err := svc.jobOf(ref.ID)
	if job == nil || !job.Retried() {
		return nil, err
	}
	return job, nil
}

// hasRetries reports whether an id stands for a job, or for one task of a job, that was retried.
func (svc *Service) hasRetries(id tasks.ID) bool {
	job, _ := svc.jobOf(id) // nil after an error
	return job != nil && len(job.Parts()) > 1
}

// partsOf returns the runs or tasks that a Ref stands for, the oldest first.
func (svc *Service) partsOf(ref Ref) ([]tasks.ID, error) {
	job, err := svc.retriedJob(ref)
	if job == nil {
		return []tasks.ID{ref.ID}, err
	}
	return job.Parts(), nil
}

// newestJobs lists the newest jobs of this agent, each once.
func (svc *Service) newestJobs(lister Lister, limit int) []schema.RunSummary {
	for runs := limit; ; runs *= 2 {
		all := lister.Runs(runs)
		list := svc.foldRounds(all)
		if len(list) >= limit || len(all) < runs {
			return list
		}
	}
}

// foldRounds returns the summaries of the jobs that runs belong to.
func (svc *Service) foldRounds(runs []master.Summary) []schema.RunSummary {
	retried := map[tasks.ID]bool{}
	for i := range runs {
		if first := runs[i].RetryOf; !first.IsZero() {
			retried[first] = true
		}
	}

	var list []schema.RunSummary
	for _, s := range runs {
		switch {
		case retried[s.Run] || !s.RetryOf.IsZero():
		case s.Unsuccessful() > 0 && (s.Open() || neverStarted(&s)): // its rounds may be missing in the list
			retried[s.Run] = true
		default:
			list = append(list, summaryOf(s))
		}
	}

	for first := range retried {
		if s, err := svc.summaryOfJob(first); err == nil { // otherwise it was removed meanwhile
			list = append(list, s)
		}
	}
	return list
}

// newestResults returns a list of tasks without those that were repeated. Their repetitions have their ids. list returns
// up to n tasks. The result is never nil.
func (svc *Service) newestResults(limit int, list func(n int) []tasks.Result) []schema.TaskStatus {
	for n := limit; ; n *= 2 {
		all := list(n)
		isComplete := len(all) < n

		jobs := map[tasks.ID]*master.Job{}
		newest := []schema.TaskStatus{}
		for _, t := range all {
			if job := svc.retriedJobOfRun(t.Run, jobs); job == nil || job.Present(&t) {
				newest = append(newest, briefInJob(t, job))
			}
		}
		if len(newest) >= limit || isComplete {
			return newest
		}
	}
}

// pageOfJobs is newestResults for a list with after or before. Each task stays at the place of its first id, so a retry
// between two pages moves no task. states are those of the newest results. The list is never nil.
func (svc *Service) pageOfJobs(states []tasks.State, limit int, list func([]tasks.State, int) []tasks.Result) []schema.TaskStatus {
	firstStates := states
	if len(states) > 0 { // a task in one of these states may have a newer result
		firstStates = slices.Concat(states, []tasks.State{tasks.StateFailed, tasks.StateCancelled, tasks.StateLost})
	}

	for n := limit; ; n *= 2 {
		all := list(firstStates, n)
		isComplete := len(all) < n

		jobs := map[tasks.ID]*master.Job{}
		page := []schema.TaskStatus{}
		for _, first := range all {
			job := svc.retriedJobOfRun(first.Run, jobs)
			t, ok := svc.newestResultOf(first, job)
			if ok && (len(states) == 0 || slices.Contains(states, t.State)) {
				page = append(page, briefInJob(t, job))
			}
		}
		if len(page) >= limit || isComplete {
			return page
		}
	}
}

// briefInJob is briefOf for a task of a job, which is nil if it has no rounds.
func briefInJob(t tasks.Result, job *master.Job) schema.TaskStatus {
	s := briefOf(t)
	if job != nil {
		s.Rounds = job.RoundsOf(t.ID)
	}
	return s
}

// newestResultOf returns the newest result of a task of a job, which may be nil. ok is false if the task repeats
// another, or if the job was removed meanwhile.
func (svc *Service) newestResultOf(t tasks.Result, job *master.Job) (newest tasks.Result, ok bool) {
	if job == nil {
		return t, true
	}

	id, isFirst := job.Newest(t.ID)
	if !isFirst {
		return t, false
	}
	if id != t.ID {
		var err error
		if t, err = svc.backend.Task(id); err != nil {
			return t, false
		}
	}

	job.Present(&t)
	return t, true
}

// retriedJobOfRun returns the job that a run belongs to, or nil if that has no rounds. known has earlier answers.
func (svc *Service) retriedJobOfRun(id tasks.ID, known map[tasks.ID]*master.Job) *master.Job {
	job, ok := known[id]
	if ok {
		return job
	}

	if run, err := svc.backend.Run(id); err == nil {
		job = run.RetriedJob()
	}
	known[id] = job
	return job
}

// neverStarted reports whether all tasks of a run were cancelled before any began.
func neverStarted(s *master.Summary) bool { return s.Cancelled == s.Tasks() && s.StartedAt.IsZero() }

// summaryOfJob returns the summary of the job with a first run.
func (svc *Service) summaryOfJob(first tasks.ID) (schema.RunSummary, error) {
	job, err := svc.jobOf(first)
	if job == nil {
		return schema.RunSummary{}, errors.Join(err, tasks.ErrUnknown)
	}

	s, err := job.Summary()
	if err != nil {
		return schema.RunSummary{}, err
	}

	out := summaryOf(s)
	out.Retries = optionalIDs(job.Parts()[1:])
	out.Rounds = optionalIDs(job.Rounds())
	out.BlockedBy = optionalIDs(job.BlockedBy())
	return out, nil
}

// optionalIDs returns nil for an empty list.
func optionalIDs(ids []tasks.ID) *[]tasks.ID {
	if len(ids) == 0 {
		return nil
	}
	return &ids
}

// retriesSeveral reports whether a run is a retry of a job for several workers.
func retriesSeveral(run *master.Run) bool {
	round := run.Options.Round
	return round != nil && round.Several && !run.FromInputs()
}
