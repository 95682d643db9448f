package jobs

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api"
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

// jobOf returns the job that id refers to, or nil if there is none. For nil, the caller treats id
// as a plain run or task, which also reveals whether it is unknown.
func (svc *Service) jobOf(id tasks.ID) (*master.Job, error) {
	run, err := svc.runOf(id)
	if err != nil {
		return nil, nil
	}

	job, err := run.Job(id)
	return job, svc.unknown(id, err)
}

// retriedJob returns the job that ref refers to, if ref.Rounds is set and the job has been retried.
// Otherwise it returns nil.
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
	job, _ := svc.jobOf(id) // job is nil after an error
	return job != nil && len(job.Parts()) > 1
}

// partsOf returns the ids that ref covers, oldest first: a run or task, followed by its retries if
// ref.Rounds is set.
func (svc *Service) partsOf(ref Ref) ([]tasks.ID, error) {
	job, err := svc.retriedJob(ref)
	if job == nil {
		return []tasks.ID{ref.ID}, err
	}
	return job.Parts(), nil
}

// newestJobs lists the newest jobs of this agent, each once.
func (svc *Service) newestJobs(lister Lister, limit int) []api.RunSummary {
	for runs := limit; ; runs *= 2 {
		all := lister.Runs(runs)
		list := svc.foldRounds(all)
		if len(list) >= limit || len(all) < runs {
			return list
		}
	}
}

// foldRounds converts run summaries into job summaries, merging each run with its retries.
func (svc *Service) foldRounds(runs []master.Summary) []api.RunSummary {
	retried := map[tasks.ID]bool{}
	for i := range runs {
		if first := runs[i].RetryOf; !first.IsZero() {
			retried[first] = true
		}
	}

	var list []api.RunSummary
	for _, s := range runs {
		switch {
		case retried[s.Run] || !s.RetryOf.IsZero():
		case s.Unsuccessful() > 0 && (s.Open() || neverStarted(&s)): // it may have retries that aren't in runs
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

// newestResults lists tasks, showing each retried task only once, with its newest result under its
// original id. list must return up to n tasks. The result is never nil.
func (svc *Service) newestResults(limit int, list func(n int) []tasks.Result) []api.TaskStatus {
	for n := limit; ; n *= 2 {
		all := list(n)
		isComplete := len(all) < n

		jobs := map[tasks.ID]*master.Job{}
		newest := []api.TaskStatus{}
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

// pageOfJobs lists one page of tasks with their newest results, for a request with After or Before.
// Tasks are ordered by their original ids, so a retry between two pages doesn't move any. states
// filters by the newest result. The result is never nil.
func (svc *Service) pageOfJobs(states []tasks.State, limit int, list func([]tasks.State, int) []tasks.Result) []api.TaskStatus {
	firstStates := states
	if len(states) > 0 { // a task in one of these states may have a newer result
		firstStates = slices.Concat(states, []tasks.State{tasks.StateFailed, tasks.StateCancelled, tasks.StateLost})
	}

	for n := limit; ; n *= 2 {
		all := list(firstStates, n)
		isComplete := len(all) < n

		jobs := map[tasks.ID]*master.Job{}
		page := []api.TaskStatus{}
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

// briefInJob returns t's status without its output, including the rounds in which it ran. job is
// nil if t's job was never retried.
func briefInJob(t tasks.Result, job *master.Job) api.TaskStatus {
	s := briefOf(t)
	if job != nil {
		s.Rounds = job.RoundsOf(t.ID)
	}
	return s
}

// newestResultOf returns the newest result of task t, taking the retries of job into account. job
// may be nil. ok is false if t is itself a retry of another task, or if the job has been removed
// meanwhile.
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

// retriedJobOfRun returns the job that the run id belongs to, or nil if that job was never retried.
// It caches its results in known.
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

// summaryOfJob returns the summary of the job whose first run has the given id.
func (svc *Service) summaryOfJob(first tasks.ID) (api.RunSummary, error) {
	job, err := svc.jobOf(first)
	if job == nil {
		return api.RunSummary{}, errors.Join(err, tasks.ErrUnknown)
	}

	s, err := job.Summary()
	if err != nil {
		return api.RunSummary{}, err
	}

	out := summaryOf(s)
	out.Retries = optionalIDs(job.Parts()[1:])
	out.Rounds = optionalIDs(job.Rounds())
	out.BlockedBy = optionalIDs(job.BlockedBy())
	return out, nil
}

// optionalIDs returns a pointer to ids, or nil if ids is empty.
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
