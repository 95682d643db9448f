package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/master"
)

// Submit submits a detached job, which keeps running without the caller. The job goes to the
// keepers if the pool has any.
func (svc *Service) Submit(ctx context.Context, req Submission) (none Answer[api.Submitted], _ error) {
	s, err := svc.prepare(ctx, &req, false)
	if err != nil {
		return none, err
	}

	if res, err := svc.offerToKeepers(ctx, &req, &s, nil); res != nil || err != nil {
		return decodeAnswer[api.Submitted](res, err)
	}

	first, err := accepted(svc.backend.Submit(ctx, s))
	if err != nil {
		return none, err
	}
	svc.describeLimits(&first, &s.Options)
	return ownAnswer(first, nil)
}

// SubmitFollowed submits a job, and returns all its events.
func (svc *Service) SubmitFollowed(ctx context.Context, req Submission) (*Events, error) {
	s, err := svc.prepare(ctx, &req, false)
	if err != nil {
		return nil, err
	}

	if req.Options.Key != "" || req.Options.HasLimits() { // both apply to the whole pool
		if res, err := svc.offerToKeepers(ctx, &req, &s, url.Values{"follow": {"1"}}); res != nil || err != nil {
			return receiveEvents(res, err)
		}
	}

	s.Options.Detached = false
	s.Options.Unmatched = false
	run, f, err := svc.backend.SubmitFollowed(ctx, s)
	first, err := accepted(run, err)
	if err != nil {
		if f != nil {
			f.Close()
		}
		return nil, err
	}

	if first.Duplicate {
		if err := svc.checkNotForgotten(first.Run); err != nil {
			f.Close()
			return nil, err
		}
	}
	if first.Duplicate && first.Run != run.ID() {
		f.Close()
		return svc.followDuplicate(first)
	}
	if req.Notices {
		f.Notify()
	}

	svc.describeLimits(&first, &s.Options)
	return &Events{Submitted: first, source: ownEvents{follower: f}}, nil
}

// DryRun reports for each worker whether it would get the task of a submission, and why.
func (svc *Service) DryRun(ctx context.Context, req Submission) (api.DryRun, error) {
	s, err := svc.prepare(ctx, &req, true)
	if err != nil {
		return api.DryRun{}, err
	}
	return svc.dryRun(ctx, s)
}

// prepare validates a request, and converts it to a detached submission. It resolves the image, and
// stores as blobs any contents that are too large to embed in the task.
func (svc *Service) prepare(ctx context.Context, req *Submission, dryRun bool) (s tasks.Submission, err error) {
	if s.Task, err = req.task(); err != nil {
		return s, err
	}
	if s.Options, err = parseOptions(ctx, &req.Options); err != nil {
		return s, err
	}
	s.Target = req.Target

	c := &converter{ctx: svc.withImages(ctx, s.Target, dryRun), b: svc.backend}
	if err := c.settle(&s.Task); err != nil {
		return s, err
	}
	if err := s.Validate(); err != nil {
		return s, err
	}

	if s.Options.Limits != "" && (s.Task.StdinStream != "" || s.Task.Terminal != nil) {
		return s, fmt.Errorf("%w: limits need a stored job, which can't have live input; hint: pass the input as a file", tasks.ErrBadOptions)
	}

	s.Task.By = api.UserOf(ctx)
	s.WaitAtMost = req.Wait
	s.Options.Detached = true
	s.Options.Unmatched = req.Unmatched
	req.addTo(&s.Options)
	return s, endUpload(ctx)
}

// offerToKeepers sends a prepared submission to the keepers, and returns their response. It returns
// nil if this agent should store the job itself.
func (svc *Service) offerToKeepers(ctx context.Context, req *Submission, s *tasks.Submission, query url.Values) (*http.Response, error) {
	if s.Options.Ephemeral || s.Task.StdinStream != "" { // it cannot be stored
		return nil, nil
	}

	owners := svc.cfg.Owners()
	pool, err := owners.poolFor(ctx, &req.Options)
	if pool == "" || err != nil {
		return nil, err
	}
	if err := owners.checkKeepersFor(&s.Task); err != nil {
		return nil, err
	}

	c := call{route: "POST /v1/tasks", query: query, header: req.header()}
	body := encode(api.SubmitBody(s, req.Options))

	held := owners.newHeldBlobs()
	defer held.release()
	held.holdNamed(body)

	res, err := owners.uploadNew(ctx, func(ctx context.Context) (*http.Response, error) {
		return owners.submitToPool(ctx, pool, c, bytes.NewReader(body))
	})
	if err == nil && res != nil && res.StatusCode < http.StatusMultipleChoices {
		svc.dropOldVersions(&s.Task)
	}
	return res, err
}

// accepted builds the response to a submission from the backend's result. If a job with the same
// key already exists, that isn't an error, and the response describes that job.
func accepted(run *master.Run, err error) (s api.Submitted, _ error) {
	if run == nil {
		return s, err
	}

	unmatched := run.Unmatched()
	isRepeated := errors.Is(err, master.ErrRepeated)
	duplicate := errors.Is(err, tasks.ErrDuplicate)
	if duplicate { // a job is identified by its first run
		if run, err = run.FirstRun(); err != nil {
			return s, err
		}
	}

	s = submitted(run)
	s.Duplicate = duplicate && !isRepeated
	s.Unmatched = unmatched
	return s, nil
}

func submitted(run *master.Run) api.Submitted {
	var rs []tasks.Result
	if !run.FromInputs() { // a batch can have millions of tasks
		rs = run.Tasks()
	}

	s := api.Submitted{Run: run.ID(), Several: run.Several(), From: run.Options.From, Tasks: make([]api.SubmittedTask, len(rs))}
	s.Schedule = run.Every() != ""
	for i := range rs {
		s.Tasks[i] = api.SubmittedTask{ID: rs[i].ID, Worker: rs[i].Worker}
	}

	s.JobSeveral = retriesSeveral(run)
	s.Retries = run.Options.Retry > 0
	s.Checkpoints = run.HasCheckpoints()
	s.Ordered = run.Options.Ordered
	s.Search = dispatch.Search(run.Options) != nil
	if s.Several {
		s.LeftOut = run.LeftOut()
		s.LeftOutWorkers = run.LeftOutWorkers()
	}
	for _, a := range run.Missing() {
		s.Missing = append(s.Missing, missingWorker(a, a.String()))
	}
	return s
}

func (svc *Service) dryRun(ctx context.Context, s tasks.Submission) (api.DryRun, error) {
	choices, err := svc.backend.DryRun(ctx, s)
	if err != nil && !errors.Is(err, tasks.ErrNoMatch) {
		return api.DryRun{}, err
	}

	var tokenOnly map[string]bool
	hasPrivateData := len(s.Task.SecretEnv) > 0 || s.Task.Stdin != nil
	if hasPrivateData && !s.Target.Trusted {
		tokenOnly = svc.backend.TokenHosts(ctx)
	}

	out := api.DryRun{Workers: each(choices, func(c master.Choice) api.DryRunWorker {
		return api.DryRunWorker{ID: c.Worker.ID, Name: c.Worker.Name, Takes: c.Takes, Why: c.Why, TokenOnly: tokenOnly[c.Worker.ID]}
	})}
	if err != nil {
		out.Error = api.ErrorOf(err)
	}
	return out, nil
}
