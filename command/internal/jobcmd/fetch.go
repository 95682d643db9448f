package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// FetchCommand is "scagent fetch".
var FetchCommand = cmdutil.WithAgentOfJob(fetchFlags, runFetch)

// FetchOptions are the parsed arguments of fetch.
type FetchOptions struct {
	cmdutil.Common
	OutDir string
	Always bool

	AsSubmitted bool // the options are those of the command that submitted the job
}

const alwaysUsage = "also apply the changes made by failed -project tasks"

func fetchFlags(o *FetchOptions, f *cmdflag.Set) {
	o.OutDir = "."
	f.Text(&o.OutDir, "out-dir", "download the result files to `DIR`")
	f.Bool(&o.Always, "always", alwaysUsage)
	o.Common.Define(f)
	f.Finish = func(operands []string) error {
		if err := CheckIDs(operands[:min(len(operands), 1)]); err != nil {
			return err
		}
		for _, p := range operands[1:] {
			if _, err := path.Match(p, ""); err != nil {
				return fmt.Errorf("invalid pattern %q: expected a file pattern such as *.gz", phrase.Shorten(p, 80))
			}
		}
		return nil
	}
}

// runFetch downloads the result files of a job or a task.
func runFetch(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *FetchOptions, operands []string) (int, error) {
	id, err := FindID(ctx, e, cl, operands[0])
	if err == nil {
		id, err = lastRunOf(ctx, e, cl, id)
	}
	if err != nil {
		return 0, err
	}

	before, err := cl.Run(ctx, id) // tasks that end later may be missing in the results
	if err != nil {
		return 0, err
	}

	cl = cl.WithView(api.ViewInputs) // rowForResume needs the inputs
	stream, err := cl.Results(ctx, id)
	if err != nil {
		return 0, err
	}

	results := follow.Resumed(e, stream, id, cl.Results)
	results.Past = true
	defer results.Close()

	s := stream.Submitted()
	files, err := NewReceiver(ctx, cl, o, id, &s, delivery.Config{Purpose: decide.Fetching, Resumer: results.Resumer, Only: operands[1:]})
	if err != nil {
		return 0, err
	}
	defer files.Sync() // FinishFiles reports its error

	f := &fetchRun{env: e, client: cl, before: &before, patterns: operands[1:]}
	f.Fetch = delivery.Fetch{
		Job:      id,
		Agent:    cl,
		Results:  results,
		Receiver: files,
		Write:    func(ctx context.Context, event *api.StreamEvent) error { return Receive(ctx, e, files, event) },
		Waiting:  func(why string) { e.Status("waiting: %s", why) },
	}

	if err := f.writeResults(ctx); err != nil {
		return 0, err
	}
	f.writeCheckpoints(ctx)
	return f.conclude(ctx)
}

// fetchRun is the state of fetch.
type fetchRun struct {
	delivery.Fetch
	env      *cmdutil.Env
	client   *client.Client
	before   *api.RunOverview // the job's state when the command started
	patterns []string

	status int
	gone   int // tasks whose files the agent has removed
}

func (f *fetchRun) writeResults(ctx context.Context) error {
	hadAllGone := true
	lastError := ""

	job := &follow.Job{Out: follow.NewStreams(f.env)}
	err := f.WriteResults(ctx, func(event *api.StreamEvent, err error) {
		if cmdutil.HasCode(err, api.CodeUnknownBlob) {
			f.gone++
			hadAllGone = hadAllGone && f.Receiver.WasDelivered(event.Result)
		} else if err != nil && err.Error() != lastError {
			lastError = err.Error()
			f.status = f.env.Fail(err)
		}
		job.Step(ctx, event) // only prints notes, so it cannot fail
	})
	job.Finish()

	addsToEarlierFetch := hadAllGone && f.Receiver.Tally().Written > 0 && f.before.Retries != nil
	if f.gone > 0 && addsToEarlierFetch {
		f.env.Note("the files of %d %s were already downloaded", f.gone, phrase.Plural(f.gone, "task", "tasks"))
		f.gone = 0
	}
	return cmp.Or(err, checkResultsAreKept(&f.before.RunSummary, job.Results))
}

// conclude tells the agent which files were delivered, prints the counts, and returns the exit
// status.
func (f *fetchRun) conclude(ctx context.Context) (int, error) {
	done := f.Receiver.Tally()
	var received *api.RunSummary

	switch {
	case f.gone > 0:
		f.status = f.env.Fail(ExplainRemoval(ctx, f.client, f.Job, FilesGoneError(f.gone)))
	case f.status != cmdutil.ExitOK:
	case f.hasFoundFiles(&done):
		received = &f.before.RunSummary
	case done.LeftTemp:
		return 0, errors.New(delivery.TempNote(f.Job))
	default:
		follow.FinishFiles(ctx, f.env, f.Receiver, nil) // it may mention changes made by failed tasks
		return 0, ExplainRemoval(ctx, f.client, f.Job, delivery.NothingFetched(f.Job, &f.before.RunSummary, f.patterns, done.Made))
	}

	if err := follow.FinishFiles(ctx, f.env, f.Receiver, received); err != nil {
		return 0, err
	}
	f.report(done)
	return f.status, nil
}

// hasFoundFiles reports whether the job had anything to fetch. Without patterns, a -project job
// counts even if its tasks changed nothing.
func (f *fetchRun) hasFoundFiles(done *delivery.Tally) bool {
	return done.Written+done.Kept+done.Earlier > 0 || done.ProjectTasks > 0 && len(f.patterns) == 0
}

func (f *fetchRun) report(done delivery.Tally) {
	e := f.env
	if done.ProjectTasks > 0 {
		e.Status("%s", describeChanges(done))
	} else if done.Written > 0 {
		e.Status("downloaded %d %s from %d %s", done.Written, phrase.Plural(done.Written, "file", "files"), done.Tasks, phrase.Plural(done.Tasks, "task", "tasks"))
	}
	if done.LeftTemp {
		e.Note("%s", delivery.TempNote(f.Job))
	}

	if missing := missingResults(f.Job, &f.before.RunSummary); missing != "" {
		e.Warn("%s", missing)
	} else if f.before.FinishedAt == nil {
		open := f.before.Queued + f.before.Running
		e.Warn("%d %s finished yet; hint: download the rest later with: scagent fetch %s", open, phrase.Plural(open, "task hasn't", "tasks haven't"), f.Job.Short())
	}
}

// describeChanges says what fetch has done to a project.
func describeChanges(done delivery.Tally) string {
	text := fmt.Sprintf("downloaded %d new or changed %s", done.Written, phrase.Plural(done.Written, "file", "files"))
	if n := done.Removed; n > 0 {
		text += fmt.Sprintf(" and deleted %d", n)
	}
	if n := done.Earlier; n > 0 {
		text += fmt.Sprintf("; note: the changes from %d %s were already applied", n, phrase.Plural(n, "task", "tasks"))
	}
	return text
}
