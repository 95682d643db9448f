package jobs

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/blob"
)

// Retry is a request to run a job's unsuccessful tasks again, as a new round. Any field that is set
// overrides the job's own setting.
type Retry struct {
	api.RetryRequest
	Provenance
}

// Retry runs a job's unsuccessful tasks again, or runs a schedule immediately. The job must belong
// to this agent, to the keepers, or to a copy or replica of the program.
func (svc *Service) Retry(ctx context.Context, id tasks.ID, req Retry) (Answer[api.Submitted], error) {
	ctx = svc.withImages(ctx, tasks.Target{}, false)
	if res, err := svc.retryAtOwner(ctx, id, req, nil); res != nil || err != nil {
		return decodeAnswer[api.Submitted](res, err)
	}

	first, err := svc.retry(ctx, id, req)
	return ownAnswer(first, svc.ExplainRemoval(ctx, id, req.explain(id, err)))
}

// DryRetry reports which workers a retry would use, without starting it.
func (svc *Service) DryRetry(ctx context.Context, id tasks.ID, req Retry) (Answer[api.DryRun], error) {
	ctx = svc.withImages(ctx, tasks.Target{}, true)
	if res, err := svc.retryAtOwner(ctx, id, req, url.Values{"dry_run": {"1"}}); res != nil || err != nil {
		return decodeAnswer[api.DryRun](res, err)
	}

	workers, err := svc.dryRetry(ctx, id, req)
	return ownAnswer(workers, req.explain(id, err))
}

// explain converts the error for a retry that has no tasks to run into an API error with
// api.CodeNothingToRepeat, if r.RoundOnly is set. Otherwise it returns err unchanged.
func (r *Retry) explain(id tasks.ID, err error) error {
	if r.RoundOnly && errors.Is(err, master.ErrNothingToRepeat) {
		message := "nothing to retry: every task of " + id.Short() + " has succeeded or is already being retried"
		return &api.Error{Code: api.CodeNothingToRepeat, Message: message, Status: http.StatusConflict}
	}
	return err
}

// LocateRetry returns the job's owner if that is the keepers' node, or a copy or replica of the
// program, and nil otherwise. No other owner accepts retries from other agents.
func (svc *Service) LocateRetry(ctx context.Context, id tasks.ID) (*Remote, error) {
	owners := svc.cfg.Owners()
	if owners == nil {
		return nil, nil
	}
	if !owners.poolOwns(id) && !owners.peerOwns(id) {
		return nil, nil
	}
	return owners.Locate(ctx, id)
}

// retryAtOwner sends a retry to the owner that LocateRetry finds, and returns its answer. It returns
// nil if there is no such owner.
func (svc *Service) retryAtOwner(ctx context.Context, id tasks.ID, req Retry, query url.Values) (*http.Response, error) {
	owner, err := svc.LocateRetry(ctx, id)
	if owner == nil {
		return nil, err
	}

	if req.Image != nil && len(req.Image.Variants) == 0 {
		image, err := imagesOf(ctx).resolve(ctx, req.Image.Name)
		if err != nil {
			return nil, err
		}
		req.Image = api.ImageSpecOf(image)
	}
	if req.Image != nil {
		// After an error, the retry itself reports the cause.
		if preview, err := svc.PreviewRetry(ctx, id, false); err == nil {
			req.Image = preview.Fit(req.Image)
		}
	}

	c := call{route: "POST /v1/tasks/{id}/retry", ref: Ref{ID: id, Rounds: req.RoundOnly}, query: query, header: req.header()}
	if !reflect.DeepEqual(req.RetryRequest, api.RetryRequest{RoundOnly: req.RoundOnly}) {
		c.body = req.RetryRequest
	}

	held := owner.owners.newHeldBlobs()
	defer held.release()
	held.holdNamed(encode(c.body))

	return owner.owners.upload(ctx, func(ctx context.Context) (*http.Response, error) { return owner.do(ctx, c) })
}

func (svc *Service) retry(ctx context.Context, id tasks.ID, req Retry) (none api.Submitted, _ error) {
	c, err := svc.changesOf(ctx, id, req)
	if err != nil {
		return none, err
	}
	if run, err := svc.runSchedule(ctx, id, c); run != nil || err != nil {
		return accepted(run, err)
	}

	s, batch, err := svc.nextRound(ctx, id, c)
	switch {
	case err != nil:
		return none, err
	case batch == nil:
		if err := endUpload(ctx); err != nil {
			return none, err
		}
		return accepted(svc.backend.Submit(ctx, s))
	}

	if err := svc.checkNamedWorkers(ctx, s, batch, c); err != nil {
		return none, err
	}

	b, _, err := svc.backend.BeginBatch(s.Target, s.Options, batch.Limit)
	if err != nil {
		return none, err
	}

	err = svc.addRepeated(ctx, b, batch, c)
	return commit(ctx, b, submittedBatch(b, &s.Options), err)
}

func (svc *Service) dryRetry(ctx context.Context, id tasks.ID, req Retry) (none api.DryRun, _ error) {
	c, err := svc.changesOf(ctx, id, req)
	if err != nil {
		return none, err
	}
	s, batch, err := svc.nextRound(ctx, id, c)
	if err != nil {
		return none, err
	}

	if batch != nil {
		s = withFirstTask(s, batch, c)
		if err := c.changeImage(&s.Task); err != nil {
			return none, err
		}
		if err := (&converter{ctx: ctx, b: svc.backend}).image(&s.Task); err != nil {
			return none, err
		}
	}
	return svc.dryRun(ctx, s)
}

// withFirstTask returns s with the batch's first task, changed as the retry asks. That task
// represents the whole batch in a dry run.
func withFirstTask(s tasks.Submission, batch *master.Repetition, c *retryChanges) tasks.Submission {
	s.Target.N = 0 // a batch stores N as 1, which a submission can't combine with worker names
	for i, t := range batch.Tasks {
		replaceCommand(&t, i, c.Argv, c.syntax)
		s.Task = t
		s.Task.Draft = nil
		break
	}

	s.Task.SetVariables(c.Env, c.SecretEnv)
	return s
}

// checkNamedWorkers returns an error if a batch's retry targets workers by name, and all of them
// are too old to run it. If they can't run it for any other reason, the round just waits.
func (svc *Service) checkNamedWorkers(ctx context.Context, s tasks.Submission, batch *master.Repetition, c *retryChanges) error {
	if len(s.Target.On) == 0 {
		return nil
	}

	s = withFirstTask(s, batch, c)
	s.Options.WaitWorkers = 0
	choices, err := svc.backend.DryRun(ctx, s)

	tooOld := slices.DeleteFunc(choices, func(c master.Choice) bool { return !c.TooOld })
	if len(tooOld) < len(s.Target.On) {
		return nil
	}
	return err
}

// nextRound returns the submission for a retry, with the changes in c applied. For a batch, it also
// returns the tasks, to which the changes haven't been applied yet.
func (svc *Service) nextRound(ctx context.Context, id tasks.ID, c *retryChanges) (s tasks.Submission, batch *master.Repetition, err error) {
	batch, err = svc.unfinished(id)
	switch {
	case errors.Is(err, master.ErrNoSubmission):
		s, err = svc.nextRun(ctx, id, c)
		return s, nil, err
	case err != nil:
		return s, nil, svc.unknown(id, err)
	case c.RoundOnly && batch.Options.Round == nil:
		return s, nil, master.ErrNothingToRepeat
	}

	s = batch.Submission
	if s.Target, err = c.targetOfRound(batch); err != nil {
		return s, nil, err
	}

	s.Options.Durable = true
	s.Options.Detached = true
	s.Options.Unmatched = true
	s.Options.WaitWorkers = max(s.Options.WaitWorkers, tasks.DetachedWait)
	err = c.changeBatchOptions(ctx, &s.Options)
	return s, batch, err
}

// nextRun returns the submission for the retry of a job that isn't a batch, with the changes in c
// applied.
func (svc *Service) nextRun(ctx context.Context, id tasks.ID, c *retryChanges) (tasks.Submission, error) {
	s, err := svc.repeat(id, c.target)
	if err != nil {
		return s, err
	}
	if c.RoundOnly && s.Options.Round == nil {
		return s, master.ErrNothingToRepeat
	}
	if err := svc.changeSubmission(ctx, &s, c); err != nil {
		return s, err
	}
	if s.Task.StdinStream != "" || svc.hasReadOfferedInput(id, &s.Task) {
		return s, &api.Error{Code: api.CodeNotRepeatable, Message: "can't retry a job whose standard input wasn't saved; hint: submit it again", Status: http.StatusConflict}
	}

	if c.Options.WaitWorkersSeconds == nil {
		s.WaitAtMost = retryWait(s.Target)
	}
	return s, nil
}

// hasReadOfferedInput reports whether t, the task of a job, has read standard input that its submitter
// had only offered.
func (svc *Service) hasReadOfferedInput(id tasks.ID, t *tasks.Task) bool {
	if programs.OfferedInput(t) == "" {
		return false
	}

	run, err := svc.runOf(id)
	return err == nil && slices.ContainsFunc(run.Tasks(), func(r tasks.Result) bool { return r.Cause.OrZero().ReadOfferedInput })
}

// retryWait returns how long a retry waits for its workers before it is rejected. The job's own
// limit, which is a week for a detached job, is too long for a caller that is waiting for a
// response.
func retryWait(target tasks.Target) time.Duration {
	if len(target.On) > 0 {
		return time.Second // enough for a worker that is joining
	}
	return tasks.DefaultOptions().WaitWorkers
}

// repeat returns the submission with which to retry a job that isn't a batch.
func (svc *Service) repeat(id tasks.ID, change *master.TargetChange) (s tasks.Submission, err error) {
	if run, _ := svc.runOf(id); run != nil && change != nil {
		s, err = run.Repeat(id, change)
	} else {
		s, err = svc.backend.Repeat(id)
	}

	switch {
	case errors.Is(err, master.ErrNoSubmission):
		return s, &api.Error{Code: api.CodeNotRepeatable, Message: "can't retry these tasks, because this agent didn't store their submission; hint: submit them again, or for a map, use: scagent map -resume-failed", Status: http.StatusConflict}
	case errors.Is(err, tasks.ErrUnknown) && !strings.HasPrefix(svc.backend.Info().ID, id.Owner()):
		return s, &api.Error{Code: api.CodeUnknownTask, Message: id.String() + " was submitted on " + ownerName(svc.backend.APIMembers(), id) + "; hint: retry it on that host", Status: http.StatusNotFound}
	}
	return s, svc.unknown(id, err)
}

const inputsGone = "the job's uploaded files are no longer stored"

// filesGone replaces a "blob not found" error during a retry with one saying that the job's
// uploaded files are gone. Other errors are returned unchanged.
func filesGone(err error) error {
	if !errors.Is(err, blob.ErrNotFound) {
		return err
	}
	return &api.Error{Code: api.CodeUnknownBlob, Message: inputsGone + "; hint: submit it again", Status: http.StatusBadRequest}
}

// addRepeated adds the changed tasks of a retry to its batch.
func (svc *Service) addRepeated(ctx context.Context, b *master.Batch, again *master.Repetition, c *retryChanges) error {
	for index, t := range again.Tasks {
		if err := svc.changeInput(ctx, &t, index, c); err != nil {
			return filesGone(err)
		}
		if _, err := svc.backend.AddToBatch(ctx, b, index, &t); err != nil {
			return err
		}
	}
	return again.Err
}
