package submit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// follower prints the events of a run that submit has started, and writes the files that its
// tasks return.
type follower struct {
	*sender.Sender
	o       *Options
	tty     *ttySession
	labels  *label.Workers
	printer follow.Printer
	bar     *follow.Bar // the progress of an input

	files *delivery.Receiver

	id      tasks.ID // the job's ID as shown to the user
	earlier bool     // -key has selected an earlier job
	kept    bool     // the keepers have the job
	from    string   // the member that handed the job to the keepers

	ended   int // how many results have been received
	endings outcome.Endings
	closing follow.ClosingLine
	rejoins bool // the job outlasts a restart of the agent

	hasRejoined bool

	inputProgress string // the progress of the input being sent, or empty
}

// run follows the job to its end. It returns the exit status, or an error if scagent itself failed.
func (f *follower) run(ctx context.Context, stream *client.Stream) (int, error) {
	s := stream.Submitted()
	f.id = s.ShownID()
	f.earlier = s.Duplicate
	f.kept = s.From != ""
	f.from = s.From

	// While a job for several workers waits for other jobs, it has only one task, which represents
	// all of them.
	mayGrow := f.endings.Several && len(s.Tasks) == 1

	f.files = f.newReceiver()
	defer f.files.Sync() // FinishFiles reports its error

	job := &follow.Job{
		Source:    f.events(stream),
		Out:       f.Out,
		Inspect:   f.inspect,
		Label:     f.labels.ForEvent,
		Files:     f.writeFiles,
		Printer:   f.printer,
		Endings:   &f.endings,
		Ended:     f.result,
		HowToKeep: hints.HowToKeep(f.Env, &f.o.Job),
		Reuses:    f.o.RunOptions.Reuse,
		HasImage:  f.o.ImageName() != "",
		HasPath:   f.o.SetsVariable("PATH"),
		NeedsGPU:  f.o.NeedsGPU(),
		Cancel: func(ctx context.Context) error {
			if !mayGrow && f.ended >= len(s.Tasks) {
				return nil
			}
			return f.Cancel(ctx, s.Run)
		},
	}

	hasLeft := false
	if !f.o.JSON && !f.o.JSONStream { // a script expects a result for each task
		job.Leaves = func() bool {
			hasLeft = f.LeavesBeforeChanges(f.id)
			return hasLeft
		}
	}

	defer func() { f.bar.Clear() }() // a notice replaces f.bar
	if err := job.Run(ctx); err != nil {
		return 0, err
	}

	knowsAllTasks := !mayGrow || job.Broken == nil
	complete := knowsAllTasks && f.ended >= len(s.Tasks)
	if complete {
		f.endings.Report(f.Out.Printer)
		if hint := hints.ForCommandLine(&f.o.Job, f.endings.Last); hint != "" {
			f.Out.Note("%s", hint)
		}
		f.Out.Flush() // standard error, whose errors cannot be reported
	}
	syncErr := follow.FinishFiles(ctx, f.Env, f.files, nil)

	switch {
	case f.Stop.Signalled(), hasLeft:
		return cmdutil.ExitCancelled, nil
	case !complete:
		return 0, follow.CutShort(job.Broken, f.id.Short())
	case !f.endings.Several && job.Unwritten != nil:
		return 0, job.Unwritten
	case syncErr != nil:
		return 0, syncErr
	case f.hasRejoined && job.Gaps > 0:
		return 0, job.GapError()
	case f.Out.MixedOutput() != nil && f.endings.ExitStatus() == cmdutil.ExitOK:
		return 0, f.Out.MixedOutput()
	}

	if f.o.HasProject() {
		f.printClosingLine()
	}
	if f.o.Halt.What == "success" && f.o.Halt.Reached(0, f.endings.Tally.Good, f.ended) != "" {
		return cmdutil.ExitOK, nil
	}
	return f.endings.ExitStatus(), nil
}

// printClosingLine prints the last line of a project's job, below any unfinished line of its output.
func (f *follower) printClosingLine() {
	if f.Out.Open && f.Env.ErrTerminal && !f.o.Quiet {
		fmt.Fprintln(f.Env.Stderr)
	}
	f.closing.Print(f.Env, f.files.Tally())
}

// events returns the job's event stream. If the job survives a restart of the agent, the stream is
// reopened after one.
func (f *follower) events(stream *client.Stream) *jobstream.Events {
	run := stream.Submitted().Run
	events := follow.Resumed(f.Env, stream, run, func(ctx context.Context, id tasks.ID) (*client.Stream, error) {
		if f.o.offer.HasBeenRead() {
			return nil, f.stopWithoutInput(ctx, run)
		}

		f.hasRejoined = true
		return f.Client.FollowRun(ctx, id)
	})
	events.Output = true
	events.Live = true

	events.Resumer = f.newResumer()
	return events
}

// stopWithoutInput cancels a job whose agent has lost the input that its task had begun to read. It
// returns the error for the user, or why the agent can't be asked yet.
func (f *follower) stopWithoutInput(ctx context.Context, run tasks.ID) error {
	if _, err := f.Client.Cancel(ctx, run, tasks.StopCancel); err != nil {
		return err
	}
	const text = "the agent has restarted, and lost the standard input that the task was reading; hint: run the command again"
	return &api.Error{Code: api.CodeNotRepeatable, Message: text, Status: http.StatusConflict} // any other error would be retried
}

// newResumer returns a Resumer that waits for the agent to restart, or nil if the job wouldn't
// survive a restart.
func (f *follower) newResumer() *jobstream.Resumer {
	switch {
	case !f.rejoins:
		return nil
	case f.kept: // the keepers may be out of reach for longer than a restart takes
		return f.NewResumer(f.id, follow.RestartPatience)
	}
	return f.NewResumer(f.id, follow.SubmitterPatience)
}

func (f *follower) newReceiver() *delivery.Receiver {
	return f.NewReceiver(&f.o.Job, f.o.Flags, delivery.Config{
		Resumer:  f.newResumer(),
		Followed: delivery.Followed{ID: f.id, IsElsewhere: f.earlier || f.kept, SumOf: f.o.reuser.SumOf()},
	})
}

func (f *follower) inspect(e *api.StreamEvent) bool {
	f.bar.Clear()
	f.tty.event(e, f.Out)
	if e.Detach == api.DetachDone {
		f.Stop.Detach()
	}

	if e.Type == api.StreamNotice {
		f.notice(e)
		return false
	}
	if e.Result == nil {
		f.Hint.Event(e)
	}
	return true
}

// notice prints a notice. Progress appears only on a terminal, in a line that the next event erases.
func (f *follower) notice(e *api.StreamEvent) {
	if e.Progress.Is(tasks.ProgressPreparation) {
		progress := printable.Text(e.Progress.Detail)
		if !f.canErase() {
			f.Out.NotePreparation(progress)
		}
		f.showProgress(cmp.Or(f.inputProgress, progress)) // prefer the input's progress, or the two would alternate
		return
	}

	switch text := printable.Text(e.Text); {
	case e.Progress == nil:
		f.Out.Advise(follow.LevelOfNotice(text), "%s", text)
	case e.Progress.Detail != "":
		f.inputProgress = text
		f.showProgress(text)
	default:
		f.inputProgress = ""
	}
}

// canErase reports whether standard error is a terminal on which a line can be erased.
func (f *follower) canErase() bool { return f.Env.ErrTerminal && f.Env.Getenv("TERM") != "dumb" }

// showProgress shows a text, which may be empty, until the next event.
func (f *follower) showProgress(text string) {
	if text == "" || f.Out.Quiet || !f.canErase() {
		return
	}

	// The progress needs a line of its own, after the output so far.
	if err := f.Out.Flush(); err != nil || f.Out.Open {
		return
	}
	f.bar = follow.ShowProgress(f.Env.Stderr, follow.WithinLine("scagent: "+text, f.Env.Width))
}

// writeFiles writes the files of a task.
func (f *follower) writeFiles(ctx context.Context, e *api.StreamEvent) (notes []string, err error) {
	if len(f.o.Outputs) == 0 && !f.o.HasProject() {
		return nil, nil
	}

	plan := delivery.Plan{
		Outputs:  f.o.Outputs,
		Always:   f.o.Patterns.Globs(outputs.Always),
		Sent:     f.Builder.Sent,
		Own:      f.owns(ctx, e.Result),
		Confined: true,
	}
	if f.endings.Several {
		plan.Sub = f.labels.Directory(e)
	}

	all, err := f.files.Receive(ctx, e.Result, plan)
	notes = delivery.NotesBeyondNotice(e.Result, all)
	if f.earlier {
		notes, err = delivery.ExplainEarlierFiles(e.Result, notes, err)
		err = jobcmd.ExplainRemoval(ctx, f.Client, e.Result.ID, err)
	}

	return notes, f.adviseFetch(e.Result, err)
}

// result counts a finished task, and prints the notes and warnings about it.
func (f *follower) result(e follow.Ending) {
	f.ended++
	f.closing.Add(e.Result)
	f.Out.NoteTemp(f.id, e.Result)
	f.sayHint(e.StreamEvent)
	f.noteSkippedTokenHosts(e.Result)

	for _, n := range e.Notes {
		if f.endings.Several {
			n = e.Label + ": " + n
		}
		f.Out.Warn("%s", n)
	}
}

// adviseFetch adds a hint on downloading the files later, if err is about a full disk or a symbolic
// link. It adds none if the agent runs in this process, because that agent ends with the command.
func (f *follower) adviseFetch(t *api.TaskStatus, err error) error {
	fitsElsewhere := errors.As(err, new(*delivery.NoRoomError)) || errors.Is(err, delivery.ErrLinkNotFollowed)
	if !fitsElsewhere || f.Client.Addr() == client.ThisProcess {
		return err
	}
	if f.o.HasProject() {
		return fmt.Errorf("%w; hint: free some space, then download the files with: scagent fetch %s", err, t.ID.Short())
	}
	return fmt.Errorf("%w; hint: download the files to another directory with: scagent fetch -out-dir DIR %s", err, t.ID.Short())
}

// printFormat returns the format of the output. several reports whether the target can be several workers.
func (o *Options) printFormat(several, color bool) follow.Format {
	return follow.Format{
		JSON:       o.JSON,
		JSONStream: o.JSONStream,
		Several:    several,
		Fold:       o.fold,
		Retries:    o.RunOptions.Retry > 0,
		NoPrefix:   o.noPrefix,
		Color:      color,
		Group:      o.group,
		Continues:  o.HasCheckpoint(),
		IsExact:    !o.HasCheckpoint(),
		Advice:     "to print only the final attempt, add -group",
	}
}

// owns reports whether this user has submitted a task. The job of a -key may be that of another user.
func (f *follower) owns(ctx context.Context, t *api.TaskStatus) bool {
	if !f.earlier {
		return true
	}

	info, err := f.Client.Info(ctx)
	return err == nil && api.IdentityOf(&info).Owns(t.Owner, f.from)
}
