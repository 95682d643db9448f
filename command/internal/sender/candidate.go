package sender

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/reuse"
)

// Candidate is a task whose earlier result may be reusable. It has placeholders instead of uploaded
// files.
type Candidate struct {
	Task *tasks.Task

	// Reuser.Find sets the fields below.
	IsFound    bool
	NeedsFiles bool         // the task may have to run, so its files must be uploaded
	Reason     reuse.Reason // why it has to run, unless IsFound

	isExplained bool // the master supports reuse reasons and claims
	claim       string
	present     []delivery.PresentFile // local copies of the result's files, to upload for a detached job
}

// Find asks the agent which candidates have a reusable result, and records the answers in them.
func (r *Reuser) Find(ctx context.Context, s *Sender, req api.ReusableRequest, list ...*Candidate) error {
	if len(list) == 0 {
		return nil
	}

	// If the job starts later, the result may be gone by then. So may temporary files.
	startsLater := req.Options.After != nil || req.Options.AfterAny != nil || req.Options.At != ""
	mayRunLater := startsLater || len(list[0].Task.OutputsTemp) > 0

	req.Detached = r.o.Detach || req.Options.Key != "" || req.Options.HasLimits()
	req.Promise = !r.o.DryRun && (!mayRunLater || r.o.RunOptions.Renew)
	if req.Promise && r.o.RunOptions.Renew {
		r.renewElsewhere(ctx, s, req, list)
	}

	answer, err := ask(ctx, s, req, list)

	for i, c := range list {
		c.IsFound = i < len(answer.Found) && answer.Found[i]
		if !c.IsFound && len(answer.Misses) > 0 {
			r.applyMiss(c, &answer.Misses[0], req.Detached)
			answer.Misses = answer.Misses[1:]
		}
		c.NeedsFiles = !c.IsFound || mayRunLater
	}

	if !r.o.DryRun { // if the error persists, the submission will report it
		return nil
	}
	return err
}

// renewElsewhere applies -renew to the other place that may store results for these tasks. The
// keepers store the results of detached jobs, and this host those of foreground jobs.
func (r *Reuser) renewElsewhere(ctx context.Context, s *Sender, req api.ReusableRequest, list []*Candidate) {
	if r.missesKeepers {
		return
	}

	req.Detached = !req.Detached
	if _, err := ask(ctx, s, req, list); err != nil && req.Detached && ctx.Err() == nil {
		r.missesKeepers = true
		s.Env.Warn("the keepers may still have old results for these tasks; hint: remove them with: scagent cache -clear -all")
	}
}

func ask(ctx context.Context, s *Sender, req api.ReusableRequest, list []*Candidate) (none api.Reusable, _ error) {
	for _, c := range list {
		text, err := api.TaskSpec(*c.Task).MarshalJSON()
		if err != nil {
			return none, err
		}
		req.Tasks = append(req.Tasks, text)
	}
	return s.Client.Reusable(ctx, req)
}

// applyMiss records why the agent found no result for c. If the agent offers a result whose files
// all exist locally, it claims that result.
func (r *Reuser) applyMiss(c *Candidate, miss *api.ReuseMiss, isDetached bool) {
	c.isExplained = true
	c.Reason = cmp.Or(reuse.Reason(miss.Reason), c.Reason)
	if miss.Claim == "" {
		return
	}

	result := &api.TaskStatus{State: tasks.StateDone, Outputs: miss.Files, Origin: c.Task.Origin}
	present := delivery.FindPresent(&api.Submitted{}, &api.StreamEvent{Result: result}, r.Sums.Of)
	if len(present) < len(miss.Files) || isDetached && len(present)+len(c.Task.Inputs) > reuse.MaxListedEntries {
		return
	}

	c.claim = miss.Claim
	c.IsFound = len(c.Task.JobInputs) == 0
	if isDetached {
		c.present = present
	}
}

// Mark records in t what Find has learned, for the master. t is the task that will be submitted for
// c. For a detached job, it also uploads the files of a claimed result.
func (c *Candidate) Mark(ctx context.Context, s *Sender, t *tasks.Task) error {
	if c.isExplained {
		reuse.SetReason(t, c.Reason)
	}
	if c.claim == "" {
		return nil
	}

	var contents []tasks.Content
	for _, f := range c.present {
		if err := f.Upload(ctx, s.Client); err != nil {
			return err
		}
		contents = append(contents, f.Content)
	}

	reuse.SetClaim(t, c.claim)
	reuse.AddResultFiles(t, contents)
	return nil
}

// CountIn adds c to the summary of a dry run.
func (c *Candidate) CountIn(t *reuse.Tally) {
	switch {
	case c.IsFound:
		t.Reused++
	case len(c.Task.JobInputs) > 0: // it may be reused all the same
		t.AddRun("")
	default:
		t.AddRun(c.Reason)
	}
}
