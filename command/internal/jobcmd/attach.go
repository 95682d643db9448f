package jobcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// AttachCommand is "scagent attach".
var AttachCommand = cmdutil.WithAgentOfJob(attachFlags, runAttach)

// AttachOptions are the parsed arguments of attach.
type AttachOptions struct {
	FetchOptions
	Keep   bool
	Lines  bool
	Bar    bool
	Joblog string

	// Only map sets these.
	JSONStream bool
	Tags       follow.Tags
}

func attachFlags(o *AttachOptions, f *cmdflag.Set) {
	o.OutDir = "."
	f.Bool(&o.Keep, "k", "print the output in task order (default: on if the job was submitted with -k)")
	f.Bool(&o.Lines, "lb", "for a map job, print each line immediately instead of waiting for its task to finish")
	f.Bool(&o.Bar, "bar", "show progress (default: on for a map job on a terminal)")
	f.Text(&o.Joblog, "joblog", "log each finished task to `FILE`, one per line, with the same columns as GNU parallel's job log")
	f.Text(&o.OutDir, "out-dir", "download the result files to `DIR`")
	f.Bool(&o.Always, "always", alwaysUsage)
	o.Common.Define(f)

	f.Finish = func(operands []string) error {
		switch {
		case len(operands) > 1:
			return errSeveralIDs
		case o.Lines && (o.Keep || o.JSON):
			return errors.New("-lb can't be used with -k or -json, which print each task's output as a whole")
		}
		return CheckIDs(operands)
	}
}

// attachment is the state of attach.
type attachment struct {
	*Watch
	env    *cmdutil.Env
	client *client.Client
	o      *AttachOptions
	id     tasks.ID

	// mu guards the fields below, and the output.
	mu      sync.Mutex
	log     *follow.Joblog
	endings outcome.Endings
}

// runAttach follows a job from its beginning. It never stops the job.
func runAttach(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *AttachOptions, operands []string) (int, error) {
	id, err := FindID(ctx, e, cl, operands[0])
	if err == nil {
		id, err = lastRunOf(ctx, e, cl, id)
	}
	if err != nil {
		return 0, err
	}

	ctx, stop := e.Interruptible(ctx)
	defer stop()

	status, err := Attach(ctx, e, cl, o, id)
	if errors.Is(context.Cause(ctx), cmdutil.ErrInterrupted) {
		e.Note("the job is still running; hint: stop it with: scagent cancel %s", id.Short())
		return cmdutil.ExitCancelled, nil
	}
	return status, err
}

// Attach follows a job from its beginning, and returns its exit status.
func Attach(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *AttachOptions, id tasks.ID) (int, error) {
	a := &attachment{env: e, client: cl, o: o, id: id, log: follow.NewJoblog(io.Discard)}
	return a.follow(ctx)
}

func (a *attachment) follow(ctx context.Context) (_ int, err error) {
	if a.Watch, err = NewWatch(ctx, a.env, a.client, &a.o.FetchOptions, a.id, delivery.Config{}); err != nil {
		return 0, err
	}
	defer a.Source.Close()

	if a.o.Joblog != "" {
		file, err := os.Create(a.o.Joblog)
		if err != nil {
			return 0, fmt.Errorf("-joblog: %w", err)
		}
		defer file.Close()

		a.log.File = file
		a.log.SyncResults(a.env.Stdout, a.Receiver)
		a.log.WriteString(follow.JoblogHead)
	}

	a.connect()
	endProgress := a.showProgress(ctx)
	endQuestions := cmdutil.Background(ctx, a.explainFullDisk)
	err = a.Run(ctx)
	endQuestions()
	logErr := a.log.Wait()
	endProgress()

	if err := cmp.Or(err, logErr); err != nil {
		return 0, err
	}
	return a.conclude(ctx)
}

// connect sets up the Watch with attach's printer, job log, result counts and file downloads.
func (a *attachment) connect() {
	a.endings.Several = a.Several
	if a.IsList {
		a.endings.Causes = &outcome.Summary{Of: "task"}
	}

	a.Mu = &a.mu
	a.Endings = &a.endings
	a.Flushed = a.log.Flush
	a.Printer = a.newPrinter()

	a.Files = func(ctx context.Context, e *api.StreamEvent) ([]string, error) {
		err := Receive(ctx, a.env, a.Receiver, e)
		if err == nil && !outcome.Cancelled(e.Result) {
			in := inputOf(e)
			a.log.Expect(e.Index, follow.JoblogRow{Seq: in.Seq, Command: in.Command})
		}
		return nil, err
	}
}

func (a *attachment) newPrinter() follow.Printer {
	o, log := a.o, a.log
	keep := o.Keep || a.Submitted.Ordered && !o.Flags.IsSet("k")

	switch {
	case o.JSONStream:
		log.Printer = follow.NewPrinter(follow.Format{JSONStream: true}, a.Out)
		return log
	case a.IsList && o.Lines:
		format := follow.Format{Advice: "to see only each task's final attempt, attach without -lb", IsExact: !a.Submitted.Checkpoints}
		log.Printer = follow.NewRepeatFilter(follow.NewListPrinter(a.Out, o.Tags, true), a.Out, format)
		return log
	case a.IsList && !o.JSON:
		log.Printer = follow.NewListPrinter(a.Out, o.Tags, false)
	default:
		log.Printer = a.Printer
	}

	if !a.IsList && !keep && !a.Submitted.Retries {
		return log
	}
	whole := follow.NewWholePrinter(log, keep)
	whole.Order = positionOf
	return whole
}

func positionOf(e *api.StreamEvent) int { return inputOf(e).Position }

// inputOf returns the map input that a result belongs to. For a task without an input, such as a
// task of another command, it derives one from the task's index.
func inputOf(e *api.StreamEvent) *api.StreamInput {
	return cmp.Or(e.Input, &api.StreamInput{Position: e.Index, Seq: e.Index + 1, Command: e.Result.Command})
}

var errFilesRemoved = errors.New("the agent no longer has some of the job's files; hint: use the copies that you downloaded earlier, if any, or rerun the job")

// conclude reports the failed tasks, and returns the exit status. It returns an error if any of the
// job's output or files didn't reach the user.
func (a *attachment) conclude(ctx context.Context) (int, error) {
	a.endings.Report(a.env.Messages())
	if isList := a.endings.Causes != nil; isList {
		defer a.endings.Tally.SuggestRetry(a.env.Messages(), a.id)
	}

	done := a.Receiver.Tally()
	if done.LeftTemp {
		a.env.Note("%s", delivery.TempNote(a.id))
	}

	run, err := finalOverview(ctx, a.client, a.Resumer, a.id)
	if run.Unsent > 0 && run.Done < run.Count && !run.Found {
		a.env.Warn("%d more %s never submitted; hint: finish the job with: scagent retry %s", run.Unsent, phrase.Plural(run.Unsent, "input was", "inputs were"), a.id.Short())
	}

	var received *api.RunSummary
	err = a.checkComplete(ctx, &run.RunSummary, err)
	if err == nil && done.Written > 0 && run.Done == run.Count {
		received = &run.RunSummary
	}
	err = cmp.Or(err, follow.FinishFiles(ctx, a.env, a.Receiver, received))
	if a.endings.HasReported(err) {
		return cmdutil.ExitOwn, nil
	}
	if err != nil {
		return 0, err
	}

	a.Closing.IsOfEarlierJob = true
	a.Closing.Print(a.env, a.Receiver.Tally())
	if run.Found {
		return cmdutil.ExitOK, nil
	}
	if status := a.endings.ExitStatus(); status != cmdutil.ExitOK {
		return status, nil
	}
	return cmdutil.ExitOK, CheckNoInputIsLeft(a.id, &run.RunSummary)
}

// checkComplete returns an error if any of the job's output, values or files didn't reach the user.
// runErr is the error from fetching run, if that failed.
func (a *attachment) checkComplete(ctx context.Context, run *api.RunSummary, runErr error) error {
	switch {
	case cmdutil.HasCode(a.Unwritten, api.CodeUnknownBlob):
		return ExplainRemoval(ctx, a.client, a.id, errFilesRemoved)
	case a.Unwritten != nil:
		return a.Unwritten
	case a.Gaps > 0:
		return ExplainRemoval(ctx, a.client, a.id, a.GapError())
	case a.Out.MixedOutput() != nil:
		return a.Out.MixedOutput()
	case a.values.lostValues > 0:
		return ExplainRemoval(ctx, a.client, a.id, a.values.lostValuesError())
	case runErr != nil && a.IsList: // inputs may be missing
		return runErr
	}
	return checkResultsAreKept(run, a.Results)
}
