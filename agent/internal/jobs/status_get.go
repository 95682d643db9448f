package jobs

import (
	"context"
	"encoding/json"
	"iter"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// Get returns the overview of a job, a run or a task.
func (svc *Service) Get(ctx context.Context, ref Ref) (api.RunOverview, error) {
	c := call{route: "GET /v1/runs/{id}", ref: ref}
	return atOwner(ctx, svc, c, func() (api.RunOverview, error) { return svc.overview(ref) })
}

func (svc *Service) overview(ref Ref) (none api.RunOverview, _ error) {
	job, err := svc.retriedJob(ref)
	if err != nil {
		return none, err
	}

	var s master.Summary
	var rs []tasks.Result
	if job != nil {
		s, rs, err = job.Overview()
	} else {
		s, rs, err = svc.backend.Overview(ref.ID)
	}
	if err != nil {
		return none, svc.unknown(ref.ID, err)
	}

	overview := api.RunOverview{RunSummary: summaryOf(s), Tasks: each(rs, briefOf)}
	if job != nil {
		overview.Retries = optionalIDs(job.Parts()[1:])
	} else if !ref.Rounds {
		overview.Retried = svc.hasRetries(ref.ID)
	}

	overview.Removed = svc.removalOf(s.Run)

	err = svc.describeStart(ref.ID, &overview)
	return overview, err
}

// Results is the status and stored output of either one task or all the tasks of a run.
type Results struct {
	Task *api.TaskStatus // nil for a run, which uses the other fields instead

	Run     tasks.ID
	Several bool
	Tasks   iter.Seq[api.TaskStatus] // one at a time, because the output of many tasks is large
}

// UnmarshalJSON reads an api.TaskStatus or an api.RunStatus.
func (r *Results) UnmarshalJSON(b []byte) error {
	var run api.RunStatus
	if err := json.Unmarshal(b, &run); err != nil {
		return err
	}
	if run.Tasks == nil {
		return json.Unmarshal(b, &r.Task)
	}

	*r = Results{Run: run.Run, Several: run.Several, Tasks: slices.Values(run.Tasks)}
	return nil
}

// Results returns the current state of a task, or of each task of a job or run.
func (svc *Service) Results(ctx context.Context, ref Ref) (Results, error) {
	c := call{route: "GET /v1/tasks/{id}", ref: ref}
	return atOwner(ctx, svc, c, func() (Results, error) { return svc.results(ref) })
}

func (svc *Service) results(ref Ref) (Results, error) {
	job, err := svc.retriedJob(ref)
	if err != nil {
		return Results{}, err
	}
	if job != nil {
		return svc.resultsOfJob(ref.ID, job)
	}

	res, err := svc.backend.Task(ref.ID)
	if err == nil {
		return resultsOfTask(&res), nil
	}

	run, runErr := svc.backend.Run(ref.ID)
	if runErr != nil {
		return Results{}, svc.unknown(ref.ID, err)
	}
	return resultsOfRun(run, run.Each()), nil
}

// resultsOfJob returns the newest results of a job, or of its one task.
func (svc *Service) resultsOfJob(id tasks.ID, job *master.Job) (Results, error) {
	if !job.OneTask() {
		return resultsOfRun(job.First(), job.Each()), nil
	}

	for t := range job.Each() {
		return resultsOfTask(&t), nil
	}
	return Results{}, svc.unknown(id, tasks.ErrUnknown)
}

func resultsOfTask(res *tasks.Result) Results {
	status := api.StatusOf(res)
	return Results{Task: &status}
}

func resultsOfRun(run *master.Run, results iter.Seq[tasks.Result]) Results {
	statuses := func(yield func(api.TaskStatus) bool) {
		for res := range results {
			if !yield(api.StatusOf(&res)) {
				return
			}
		}
	}
	return Results{Run: run.ID(), Several: run.Several(), Tasks: statuses}
}

// Checkpoints lists the tasks of a job that have a saved checkpoint, or had a problem saving one.
// If id is a task, only that task is considered.
func (svc *Service) Checkpoints(ctx context.Context, id tasks.ID) ([]api.TaskStatus, error) {
	c := call{route: "GET /v1/runs/{id}/checkpoints", ref: Ref{ID: id}}
	return atOwner(ctx, svc, c, func() ([]api.TaskStatus, error) {
		run, err := svc.runOf(id)
		if err != nil {
			return nil, svc.unknown(id, err)
		}

		list, err := run.Checkpointed(id)
		return each(list, briefOf), svc.unknown(id, err)
	})
}

func summaryOf(s master.Summary) api.RunSummary {
	out := api.RunSummary{
		Run:         s.Run,
		From:        s.From,
		Owner:       s.Owner,
		Name:        s.Name,
		Key:         s.Key,
		Command:     s.Line,
		Several:     s.Several,
		Growing:     s.Growing,
		Interrupted: s.Interrupted,
		Unsent:      s.Unsent,
		Stopping:    s.Stopping,
		Count:       s.Tasks(),
		Queued:      s.Queued,
		Running:     s.Running,
		Done:        s.Done,
		Failed:      s.Failed,
		Cancelled:   s.Cancelled,
		Lost:        s.Lost,
		Waits:       s.Waits,
		Wait:        s.Wait,
		Preparing:   s.Preparing,
		QueuedAt:    api.TimeOf(s.QueuedAt),
		StartedAt:   api.TimeOf(s.StartedAt),
		FinishedAt:  api.TimeOf(s.FinishedAt),
		Search:      s.Search,
		Found:       s.Found,
		RetryOf:     s.RetryOf,
		Held:        s.Settings.Held,
		HeldSeconds: s.HeldFor.Seconds(),
		Priority:    s.Settings.Priority,
		AtOnce:      s.Settings.AtOnce,
	}
	if limits, _ := tasks.ParseLimits(s.Settings.Limits); limits != nil { // the master has already validated them
		out.Limits = &limits
	}
	if s.Only != nil {
		t := api.BriefOf(s.Only)
		out.Task = &t
	}
	return out
}

func briefOf(r tasks.Result) api.TaskStatus { return api.BriefOf(&r) }
