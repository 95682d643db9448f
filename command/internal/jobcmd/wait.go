package jobcmd

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// WaitCommand is "scagent wait".
var WaitCommand = cmdutil.WithAgentOfJob(waitFlags, runWait)

// maxWaits is how many jobs the command waits for at once, each on its own connection. It moves on
// to further jobs as earlier ones end.
const maxWaits = 64

// waitOptions are the parsed arguments of wait.
type waitOptions struct {
	cmdutil.Common
	timeout time.Duration // 0 means no limit
}

func waitFlags(o *waitOptions, f *cmdflag.Set) {
	f.Duration(&o.timeout, "timeout", "wait at most `DURATION` (default: no limit)")
	o.Common.Define(f)
	f.Finish = CheckIDs
}

// runWait waits for tasks.
func runWait(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *waitOptions, operands []string) (int, error) {
	ids, err := FindIDs(ctx, e, cl, ToRead, operands)
	if err != nil {
		return 0, err
	}

	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	ctx, stop := e.Interruptible(ctx)
	defer stop()
	if o.timeout > 0 {
		late := fmt.Errorf("timed out after %s; note: the unfinished tasks were not cancelled", render.Duration(o.timeout))
		defer time.AfterFunc(o.timeout, func() { cancel(late) }).Stop()
	}

	w := &waiter{
		env:    e,
		json:   o.JSON,
		client: cl,
		cancel: cancel,
		out:    follow.NewStreams(e),
		ids:    ids,
		found:  map[tasks.ID]bool{},
		seen:   map[tasks.ID]seenResult{},
	}
	failed := w.awaitAll(ctx)
	switch cause := context.Cause(ctx); {
	case errors.Is(cause, cmdutil.ErrInterrupted):
		return cmdutil.ExitCancelled, nil
	case cause != nil:
		return 0, cause
	}

	w.endings.Report(e.Messages())
	status := w.endings.ExitStatus()
	for _, err := range failed {
		e.Fail(err)
		status = cmdutil.ExitOwn
	}
	return status, nil
}

// waiter waits for runs.
type waiter struct {
	env    *cmdutil.Env
	json   bool
	client *client.Client
	cancel context.CancelCauseFunc // ends all waiting
	ids    []tasks.ID

	// mu guards the fields below. It is held over writing to standard output.
	mu      sync.Mutex
	out     *follow.Streams
	seen    map[tasks.ID]seenResult // by task
	found   map[tasks.ID]bool       // jobs that halted after enough successes; their results are ignored
	endings outcome.Endings
	pass    int  // the current pass of awaitAll, from 1
	recount bool // endings includes an obsolete result, so another pass is needed
}

// seenResult identifies the last result that the waiter has seen for a task.
type seenResult struct {
	retry tasks.ID // the retry that produced it, as in api.TaskStatus.Retry
	pass  int
}

// awaitAll waits for all of w.ids, and returns the errors. A failure doesn't count if a retry has
// replaced it in the meantime, or if its job has halted after enough successes. In those cases,
// awaitAll counts the results again in another pass.
func (w *waiter) awaitAll(ctx context.Context) []error {
	for {
		w.pass++
		w.recount = false
		w.endings = outcome.Endings{Several: len(w.ids) > 1}

		failed := cmdutil.InParallel(len(w.ids), maxWaits, func(i int) error { return w.awaitRun(ctx, i) })
		if !w.recount || ctx.Err() != nil {
			return failed
		}
	}
}

// awaitRun waits for w.ids[i], a run or a task.
func (w *waiter) awaitRun(ctx context.Context, i int) error {
	ids := w.ids
	if w.hasFound(ids[i]) {
		return nil
	}

	stream, err := w.client.AwaitRun(ctx, ids[i])
	if err != nil {
		return err
	}

	stopExplaining := cmdutil.Background(ctx, func(ctx context.Context) { w.explainStall(ctx, ids[i]) })
	defer stopExplaining()

	s := stream.Submitted()
	if s.Several && s.Run == ids[i] {
		w.mu.Lock()
		w.endings.Several = true
		if len(s.Tasks) == 0 {
			w.endings.Causes = &outcome.Summary{Of: "task"}
		}
		w.mu.Unlock()
	}

	isList := len(s.Tasks) == 0
	resultsSuffice := !s.Search && (!isList || w.hasAllInputs(ctx, ids[i]))

	var seen outcome.Tally
	labels := label.NewWorkers(&s)
	job := &follow.Job{Source: follow.Resumed(w.env, stream, ids[i], w.client.AwaitRun), Out: w.out, Mu: &w.mu}
	job.Ended = func(e follow.Ending) {
		seen.Add(e.Result)
		if len(ids) == 1 {
			w.countResultLocked(labels.ForEvent(e.StreamEvent), e.Index, e.Result)
		} else {
			w.countResultLocked(e.Result.ID.String(), i, e.Result)
		}
	}

	if err := job.Run(ctx); err != nil {
		w.cancel(err)
	}
	err = follow.Explain(job.Broken, s.ShownID())

	if w.pass == 1 {
		w.noteMissing(ctx, ids[i], &s)
	}

	if err != nil || resultsSuffice {
		return err
	}
	return w.checkWholeJob(ctx, ids[i], &seen)
}

// hasAllInputs reports whether a map job is known to have received all its inputs. If so, the
// caller need not ask about it again, which matters because the agent may remove the job as soon as
// it ends.
func (w *waiter) hasAllInputs(ctx context.Context, id tasks.ID) bool {
	run, err := w.client.Run(ctx, id)
	return err == nil && !run.Growing && !run.Interrupted && run.Unsent == 0
}

// checkWholeJob asks the agent for two facts that the results don't reveal: whether the job halted
// after enough successes, and whether a map job is missing inputs.
func (w *waiter) checkWholeJob(ctx context.Context, id tasks.ID, seen *outcome.Tally) error {
	run, err := finalOverview(ctx, w.client, follow.NewResumer(w.env, id, follow.RestartPatience), id)
	switch {
	case err != nil:
		return err
	case run.Found:
		w.setFound(id)
		return nil
	case seen.Bad > 0: // these failures determine the exit status
		return nil
	}
	return CheckNoInputIsLeft(id, &run.RunSummary)
}

func (w *waiter) hasFound(id tasks.ID) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.found[id]
}

func (w *waiter) setFound(id tasks.ID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.found[id] = true
	w.recount = true
}

// countResultLocked adds a task's result to w.endings, unless it has already been counted in this
// pass. order is the position of its message among the messages about failed tasks. The caller must
// hold w.mu.
func (w *waiter) countResultLocked(label string, order int, t *api.TaskStatus) {
	before := w.seen[t.ID]
	now := seenResult{retry: t.Retry, pass: w.pass}
	if before == now {
		return
	}
	w.seen[t.ID] = now
	w.recount = w.recount || before.pass == w.pass
	w.endings.Add(order, label, t, nil)

	printed := before.pass > 0 && before.retry == t.Retry
	if w.json && !printed {
		json.NewEncoder(w.out.Out).Encode(follow.WithoutFiles(t)) // flush returns write errors
	}
}
