package calls

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
)

// readJob implements -job. It writes a reply for each call of a detached job, with the call's
// position in the job as the ID.
func (b *bridge) readJob(ctx context.Context, sender *sender.Sender) error {
	c := sender.Client
	id, err := jobcmd.FindID(ctx, sender.Env, c, b.options.job)
	if err != nil {
		return err
	}

	run, err := c.Run(ctx, id)
	if err == nil && (id != run.Run || !run.RetryOf.IsZero()) {
		run, err = c.Run(ctx, cmp.Or(run.RetryOf, run.Run))
	}
	if err != nil {
		return err
	}

	watch, err := jobcmd.NewWatch(ctx, sender.Env, c, &jobcmd.FetchOptions{Common: b.options.Common, OutDir: b.options.OutDir}, run.Run, delivery.Config{})
	if err != nil {
		return err
	}

	b.out.put(&reply{Ready: &ready{Protocol: protocolVersion, Release: release.Current, Run: run.Run, Calls: run.Count}})
	b.ledger.accept(&request{End: true})

	files := b.newResultFiles(watch.Receiver)

	watch.Printer = nil
	watch.Out.Notices = nil
	watch.Inspect = nil
	watch.Files = func(ctx context.Context, e *api.StreamEvent) ([]string, error) {
		position := uint64(e.Index)
		answer := files.storedAnswer(ctx, e.Result)
		answer.ID = &position

		b.out.put(answer)
		b.out.awaitRoom()
		return nil, nil
	}

	defer cmdutil.Background(ctx, func(ctx context.Context) { b.explainWaits(ctx, c, run.Run) })()
	if err := watch.Run(ctx); err != nil {
		return err
	}
	return files.finish(ctx)
}

// explainEvery is how often the agent is asked why a detached job is waiting.
const explainEvery = 10 * time.Second

// explainWaits tells the user why a detached job is making no progress, once for each reason. It
// runs until ctx ends.
func (b *bridge) explainWaits(ctx context.Context, c *client.Client, id tasks.ID) {
	for wake.Wait(ctx, time.After(explainEvery)) {
		run, _ := c.Run(ctx, id) // the watch reports an error

		works := func(t api.TaskStatus) bool { return t.State == tasks.StateRunning && t.Wait == nil }
		if run.Wait != nil && !slices.ContainsFunc(run.Tasks, works) {
			b.out.noticeOnce(string(run.Wait.Code), "waiting: "+run.Waits)
		}
	}
}

// storedAnswer downloads the files of a task in a detached job, and returns the reply for its call.
// With -trusted, a result from a worker that isn't known to be trusted is replaced with an error.
func (f *resultFiles) storedAnswer(ctx context.Context, t *api.TaskStatus) *reply {
	answer := answerOf(t)
	switch {
	case t.Kind != tasks.Python && answer.Error == nil:
		return &reply{Error: newFailure(reasonUsage, "this job wasn't created with detach(); hint: get its output with: scagent attach %s", t.Run.Short())}
	case f.options.Target.Trusted && !t.TrustedWorker && answer.Error == nil:
		const text = "refusing to read the result: either %s has only a worker token, or the job's record doesn't tell"
		return &reply{Worker: t.Worker, Error: newFailure(reasonUntrusted, text, t.Worker)}
	}

	if outcome.Cancelled(t) && t.CancelledBy == "" && t.Error != "" { // a cancelled future can't carry a message
		f.out.noticeOnce(reasonCancelled, answer.Error.Message)
	}

	f.showNotices(t)
	f.plan.Own = f.to.Owns(t)
	f.write(ctx, t, answer)
	return answer
}
