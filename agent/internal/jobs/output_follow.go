package jobs

import (
	"context"
	"errors"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// FollowOptions select events. The zero value selects all, until the last result.
type FollowOptions struct {
	Past  bool   // only the events so far
	Muted bool   // no output
	View  string // the value of api.ViewHeader
	// Attempt, if not 0, selects one attempt's output so far and its result. It can't be combined
	// with the other fields.
	Attempt uint32
}

// query encodes the options for a request to the node that owns the job.
func (o FollowOptions) query() url.Values {
	q := attemptQuery(o.Attempt)
	if o.Past {
		q.Set("follow", "0")
	}
	if o.Muted {
		q.Set("output", "0")
	}
	return q
}

// Follow returns the events of a job, a run or a task: first the stored ones, then new ones.
func (svc *Service) Follow(ctx context.Context, ref Ref, o FollowOptions) (*Events, error) {
	owner, err := svc.cfg.Locate(ctx, ref.ID)
	switch {
	case err != nil:
		return nil, err
	case owner != nil:
		return receiveEvents(owner.do(ctx, call{route: "GET /v1/runs/{id}/events", ref: ref, query: o.query(), header: http.Header{api.ViewHeader: {o.View}}}))
	case o.Attempt != 0:
		return svc.followAttempt(ref, o.Attempt)
	case !ref.Rounds:
		return svc.followRun(ref.ID, o)
	}

	job, err := svc.jobOf(ref.ID)
	if err != nil {
		return nil, err
	}
	if job == nil {
		return svc.followRun(ref.ID, o)
	}

	first, err := svc.submitted(ref.ID)
	if err != nil {
		return nil, svc.unknown(ref.ID, err)
	}
	return svc.followJob(job, first, o)
}

// followRun returns the events of one run or task.
func (svc *Service) followRun(id tasks.ID, o FollowOptions) (*Events, error) {
	f, err := svc.backend.Follow(id)
	if err != nil {
		return nil, svc.unknown(id, err)
	}

	first, err := svc.submitted(id)
	if err != nil {
		f.Close()
		return nil, svc.unknown(id, err)
	}

	if o.View == api.ViewAbridged {
		f.Abridge()
	}

	switch {
	case o.Muted:
		f.Mute()
	case o.Past: // so that the tasks don't wait for a client that only reads stored events
		f.Close()
	}
	return &Events{Submitted: first, source: svc.viewOf(ownEvents{f, o.Past}, first.Run, o)}, nil
}

// followJob returns the events of a job.
func (svc *Service) followJob(job *master.Job, first api.Submitted, o FollowOptions) (*Events, error) {
	f, err := job.Follow(master.FollowOptions{Past: o.Past, Muted: o.Muted, Abridged: o.View == api.ViewAbridged})
	if err != nil {
		return nil, svc.unknown(first.Run, err)
	}

	if job.Retried() && !job.First().FromInputs() {
		first.Tasks = nil
		for t := range job.Each() {
			first.Tasks = append(first.Tasks, api.SubmittedTask{ID: t.ID, Worker: t.Worker})
		}
	}
	return &Events{Submitted: first, source: svc.viewOf(ownEvents{f, o.Past}, first.Run, o)}, nil
}

// followDuplicate returns the events of the existing job that has the same key as a new submission.
// first describes that job's first run.
func (svc *Service) followDuplicate(first api.Submitted) (*Events, error) {
	job, err := svc.jobOf(first.Run)
	if job == nil {
		return nil, svc.unknown(first.Run, errors.Join(err, tasks.ErrUnknown))
	}
	return svc.followJob(job, first, FollowOptions{})
}

// submitted returns the description of a run, or of the run of a task.
func (svc *Service) submitted(id tasks.ID) (api.Submitted, error) {
	run, err := svc.backend.Run(id)
	if err == nil {
		return submitted(run), nil
	}

	t, err := svc.backend.Task(id)
	if err != nil {
		return api.Submitted{}, err
	}

	s := api.Submitted{Run: t.Run, Tasks: []api.SubmittedTask{{ID: t.ID, Worker: t.Worker}}}
	if run, err := svc.backend.Run(t.Run); err == nil {
		s.From = run.Options.From
		s.Several = run.Several()
		s.Retries = run.Options.Retry > 0
		s.Checkpoints = run.HasCheckpoints()
		s.InBatch = run.FromInputs()
		s.JobSeveral = retriesSeveral(run)
		s.Schedule = run.Every() != "" && !s.InBatch
	}
	return s, nil
}
