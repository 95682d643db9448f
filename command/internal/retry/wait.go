package retry

import (
	"cmp"
	"context"
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
)

// followRounds follows the started retries one after the other, and returns the exit status that
// "scagent wait" would give for them. A signal stops the current retry and cancels the later ones.
// named lists all jobs that the user gave, including those with nothing to retry.
func followRounds(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *retryOptions, stop *cmdutil.Interrupter, named, rounds []retried) (int, error) {
	f := &roundFollower{
		env:              e,
		client:           cl,
		o:                o,
		endings:          outcome.Endings{Several: len(rounds) > 1},
		followed:         map[tasks.ID]bool{},
		hasSeveralRounds: len(rounds) > 1,
	}
	if len(named) > 1 {
		f.claims = map[string]tasks.ID{}
	}
	stop.Submitting(cl)

	for i := range rounds {
		round := &rounds[i].round
		if i > 0 && stop.Signalled() {
			cl.Cancel(ctx, round.Run, tasks.StopCancel) // the exit status says that the command was interrupted
			continue
		}

		stop.ShowAs(round.ShownID())
		stop.Submitted(round.Run)
		if err := f.follow(ctx, &rounds[i]); err != nil {
			return 0, err
		}
	}

	f.endings.Report(e.Messages())
	f.reportCounts()

	for i := 0; i < len(named) && !stop.Signalled(); i++ {
		err := f.writeUnreceived(ctx, &named[i])
		f.incomplete = cmp.Or(f.incomplete, err)
	}

	switch {
	case stop.Signalled():
		return cmdutil.ExitCancelled, nil
	case f.unwritten != nil && !f.endings.Several:
		return 0, f.unwritten
	case f.incomplete != nil:
		return 0, f.incomplete
	case len(rounds) == 1 && hasFound(ctx, cl, &rounds[0].round):
		return cmdutil.ExitOK, nil
	}

	if isOneList := len(named) == 1 && f.endings.Causes != nil; isOneList {
		f.tally.SuggestRetry(e.Messages(), named[0].id)
	}
	return f.endings.ExitStatus(), nil
}

// checkComplete returns an error if a job is still incomplete although none of the followed retries
// failed. If a retry ran while other tasks of its job were unfinished, the exit status covers only
// the retry, and checkComplete just warns.
func checkComplete(ctx context.Context, e *cmdutil.Env, cl *client.Client, named []retried) error {
	for _, j := range named {
		isOpen := j.job.Growing || j.job.Queued+j.job.Running > 0
		if isOpen && !j.hasRound && !j.job.Found {
			return fmt.Errorf("job %s hasn't finished; hint: follow it with: scagent attach %[1]s", j.id.Short())
		}
		if isOpen && j.hasRound && !jobcmd.IsActiveSchedule(&j.job) {
			e.Warn("the exit status doesn't cover the tasks of %s that were still unfinished; hint: follow them with: scagent attach %[1]s", j.id.Short())
		}
		if !j.job.Interrupted || j.job.Growing {
			continue
		}

		now, err := cl.Run(ctx, j.id)
		if err != nil {
			return err
		}
		if now.Done < now.Count { // some tasks haven't succeeded, whether or not inputs are left
			continue
		}
		if err := jobcmd.CheckNoInputIsLeft(j.id, &now.RunSummary); err != nil {
			return err
		}
	}
	return nil
}

// reportCounts prints how many of a map's retried tasks succeeded, failed or were cancelled. It
// prints nothing if all succeeded.
func (f *roundFollower) reportCounts() {
	if isList := f.endings.Causes != nil; !isList || f.tally.Bad == 0 {
		return
	}

	n := &f.tally
	cancelled := render.If(n.Cancelled > 0, fmt.Sprintf(", %d cancelled", n.Cancelled))
	f.env.Status("this retry: %d done, %d failed%s", n.Good, n.Bad-n.Cancelled, cancelled)
}

// hasFound reports whether a retry has met its job's -halt success condition.
func hasFound(ctx context.Context, cl *client.Client, round *api.Submitted) bool {
	run, err := cl.Run(ctx, round.Run)
	return err == nil && run.Found
}

// roundFollower prints the output of retries, and downloads their files as the tasks end. The agent
// keeps the files too, because later jobs may use them.
type roundFollower struct {
	env    *cmdutil.Env
	client *client.Client
	o      *retryOptions

	hasSeveralRounds bool

	endings    outcome.Endings
	tally      outcome.Tally       // unlike endings' tally, it ignores files that couldn't be written
	unwritten  error               // why a file could not be written
	claims     map[string]tasks.ID // the job that wrote each file; nil if there is only one job
	followed   map[tasks.ID]bool   // the tasks that the retries ran
	incomplete error               // why output, or the files of earlier successful tasks, are missing
}

func (f *roundFollower) fetchOptions() *jobcmd.FetchOptions {
	return &jobcmd.FetchOptions{Common: f.o.Common, OutDir: f.o.OutDir}
}

// follow follows one round to its end.
func (f *roundFollower) follow(ctx context.Context, job *retried) error {
	run := job.round.Run
	defer cmdutil.Background(ctx, func(ctx context.Context) { jobcmd.ExplainWait(ctx, f.env, f.client, run) })()

	w, err := jobcmd.NewWatch(ctx, f.env, f.client, f.fetchOptions(), run, delivery.Config{Claims: f.claims, Claimant: job.id})
	if err != nil {
		return err
	}

	f.endings.Several = f.endings.Several || w.Several
	if w.IsList && f.endings.Causes == nil {
		f.endings.Causes = &outcome.Summary{Of: "task"}
	}
	w.Ended = func(e follow.Ending) {
		f.followed[e.Result.ID] = true
		if f.hasSeveralRounds {
			e.Label = job.id.Short() + " on " + e.Label
		}
		f.endings.Add(e.Index, e.Label, e.Result, e.Err)
		f.tally.Add(e.Result)
	}

	if err := w.Run(ctx); err != nil {
		return err
	}

	f.unwritten = cmp.Or(w.Unwritten, f.unwritten)
	f.incomplete = cmp.Or(f.incomplete, w.GapError(), w.Out.MixedOutput())
	if err := follow.FinishFiles(ctx, f.env, w.Receiver, nil); err != nil {
		return err
	}

	if w.Unwritten == nil {
		w.Closing.Print(f.env, w.Receiver.Tally())
	}
	return nil
}
