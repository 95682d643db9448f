package retry

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// writeUnreceived downloads the files of a job's earlier successful tasks, if no command has
// downloaded them yet, as after -detach. Exit status 0 then means that the user has received all of
// the job's files. With -out-dir it only prints a warning, because that directory is for this
// retry's files alone.
func (f *roundFollower) writeUnreceived(ctx context.Context, j *retried) error {
	mayHaveSuccesses := j.job.Done+j.job.Queued+j.job.Running > 0
	if !mayHaveSuccesses || jobcmd.IsActiveSchedule(&j.job) {
		return nil
	}

	withInputs := f.client.WithView(api.ViewInputs)
	stream, err := withInputs.Results(ctx, j.id)
	if err != nil {
		return err
	}

	results := follow.Resumed(f.env, stream, j.id, withInputs.Results)
	results.Past = true
	defer results.Close()

	submitted := stream.Submitted()
	files, err := jobcmd.NewReceiver(ctx, f.client, f.fetchOptions(), j.id, &submitted, delivery.Config{
		Purpose:  decide.CatchingUp,
		Resumer:  follow.NewResumer(f.env, submitted.ShownID(), follow.RestartPatience),
		Claims:   f.claims,
		Claimant: j.id,
	})
	if err != nil {
		return err
	}

	gone, elsewhere, leftOut := 0, 0, 0
	job := &follow.Job{Source: results, Out: follow.NewStreams(f.env)}
	job.Inspect = func(e *api.StreamEvent) bool {
		t := e.Result
		return t != nil && t.State == tasks.StateDone && !f.followed[cmp.Or(t.Retry, t.ID)] && f.lacks(files, e)
	}
	job.Files = func(ctx context.Context, e *api.StreamEvent) ([]string, error) {
		if f.o.Flags.IsSet("out-dir") {
			leftOut += min(1, len(e.Result.Outputs))
			return nil, nil
		}

		err := jobcmd.Receive(ctx, f.env, files, e)
		switch {
		case !cmdutil.HasCode(err, api.CodeUnknownBlob):
			return nil, err
		case files.WasDelivered(e.Result):
			elsewhere++
		default:
			gone++
		}
		return nil, nil
	}
	job.Run(ctx) // it prints no output
	if err := follow.FinishFiles(ctx, f.env, files, nil); err != nil {
		return err
	}

	if n := files.Tally().Written; n > 0 {
		f.env.Status("downloaded %d %s from tasks of %s that succeeded earlier", n, phrase.Plural(n, "file", "files"), j.id.Short())
	}
	if leftOut > 0 {
		f.env.Warn("-out-dir contains only this retry's files; hint: download the files of %d earlier %s with: scagent fetch -out-dir %s %s",
			leftOut, phrase.Plural(leftOut, "task", "tasks"), tasks.QuoteWord(f.o.OutDir), j.id.Short())
	}
	if elsewhere > 0 {
		f.env.Warn("the files of %d earlier %s were downloaded to another directory, and the agent no longer has them", elsewhere, phrase.Plural(elsewhere, "task", "tasks"))
	}
	if gone > 0 {
		return jobcmd.ExplainRemoval(ctx, f.client, j.id, jobcmd.FilesGoneError(gone))
	}
	return cmp.Or(job.Unwritten, follow.Explain(job.Broken, submitted.ShownID()))
}

// lacks reports whether a result's files still have to be downloaded. With -out-dir, that is true
// only if they were never downloaded anywhere.
func (f *roundFollower) lacks(files *delivery.Receiver, e *api.StreamEvent) bool {
	if f.o.Flags.IsSet("out-dir") {
		return !files.WasDelivered(e.Result)
	}
	return files.Lacks(e)
}
