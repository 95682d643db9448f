package submit

import (
	"cmp"
	"context"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Command is "scagent submit".
var Command = cmdutil.WithOptions(Flags, runSubmit)

// runSubmit submits a task and, without -detach, follows it. The operands are in o.Operands, see Flags.
func runSubmit(e *cmdutil.Env, o *Options, _ []string) (int, error) {
	tty, err := o.openTTY(e)
	if err != nil {
		return 0, err
	}

	if err := o.LocateProject(e, ""); err != nil {
		return 0, err
	}

	o.reuser = sender.BeginReuse(e, &o.Job)
	defer o.reuser.End()

	req, b, err := o.request(e.Stdin, e.NoteOf)
	if err == nil && o.reuser != nil {
		err = cmp.Or(o.PinCommit(&b.Task, func(string) {}), o.reuser.Check(&b.Task, req.Target))
	}
	if err != nil {
		return 0, jobflags.ExplainSize(e, err)
	}

	jobflags.NewSpeller(b.Listing, e.NoteOf).Task(&b.Task)
	o.reportReach(e, &b.Task)
	o.UseActivatedEnvironment(e, &b.Task, b.Listing, b.Task.Shell)
	tty.addTo(&b.Task, &req.Options)

	return sender.With(e, &o.Job, b, func(ctx context.Context, s *sender.Sender) (int, error) {
		req.Target = o.Target // the host lists have been expanded by now
		if err := o.checkTTY(); err != nil {
			return 0, err
		}

		// The options are set only now, because -after names jobs that the agent had to look up.
		o.SetOptions(&req.Options)

		jobflags.WarnOfUnknownZone(e, &req.Options)
		o.keepInputOffTokenHosts(ctx, s, req)
		if o.DryRun && o.reuser == nil {
			*req.Task.Task() = b.Task
			return cmdutil.ExitOK, dryRun(ctx, e, o, s.Client, req)
		}

		b.Task.JobInputs = append(b.Task.JobInputs, o.JobInputsOf(nil)...)
		s.ChooseShell(&b.Task, b.Task.Shell)
		if o.reuser != nil {
			if err := prepareReuse(ctx, s, o, req); err != nil || o.DryRun {
				return cmdutil.ExitOK, err
			}
		}

		t := req.Task.Task()
		*t = b.Task
		if err := b.Build(ctx, &taskbuild.Item{Task: t}); err != nil {
			return 0, err
		}

		if !req.Target.Several() {
			s.ExpectPrograms(t, t.Shell)
			s.AvoidWindows(t, t.Shell)
		}

		if hint := hints.ForHome(t, t.Shell); hint != "" && (len(req.Target.On) > 0 || req.Target.Several()) {
			jobflags.Warner(e)(hint)
		}

		// Check standard input at the end too, because a pipe may fill while the task runs, and a worker
		// may not get what is offered.
		o.offerInput(ctx, s, t, req.Target)
		if isSaid := o.offer == nil && o.noteUnsentInput(e); !isSaid {
			defer o.noteUnsentInput(e)
		}

		status, err := sendRequest(ctx, s, o, req, tty)
		o.endOffer(e, status, err)
		return status, err
	})
}

// sendRequest submits the task, and follows it unless it is detached.
func sendRequest(ctx context.Context, s *sender.Sender, o *Options, req *api.SubmitRequest, tty *ttySession) (int, error) {
	if !s.Stop.Submitting(s.Client) {
		return 0, cmdutil.ErrInterrupted
	}
	stopSending := s.Builder.LiveStdin().SendRest(ctx, s.Client)
	defer stopSending()

	req.Unmatched = req.Unmatched || o.Detach // a detached task is queued even if no worker matches yet

	var run api.Submitted
	var stream *client.Stream // nil with -detach
	err := submitWhenMatched(s, req, func(r api.SubmitRequest) (err error) {
		if o.Detach {
			run, err = s.Client.Submit(ctx, r)
			return err
		}

		stream, err = s.Client.SubmitFollow(ctx, r)
		if err == nil {
			run = stream.Submitted()
		}
		return err
	})

	// Tell the interrupter which run a signal stops.
	s.Stop.ShowAs(run.ShownID())
	switch {
	case err != nil:
		return 0, err
	case run.Duplicate: // -key has selected an earlier job, so a signal ends only this command
		if !s.Stop.Submitting(nil) {
			return cmdutil.ExitCancelled, nil
		}
	case !o.Detach:
		s.Stop.Submitted(run.Run)
		s.Builder.Release()
	case s.Stop.Signalled(): // a detached run is stopped only if the signal came during its submission
		s.Stop.Submitted(run.Run)
		return cmdutil.ExitCancelled, nil
	}

	for _, w := range run.Missing { // they would be targets if they had not failed or left
		s.Env.WarnOf(w.Text)
	}
	sender.NoteAccepted(s.Env, &run, o.RunOptions.Reuse)
	s.WarnOfMissedKeepers(ctx, &req.Options, &run)
	sender.NoteLimits(s.Env, &o.Common, &req.Options, &run)
	if !startsLater(&req.Options) {
		noteFewerWorkers(s.Env, req.Target, &run)
	}

	if o.Detach {
		sayEarlyHint(s, o)
		s.WarnOfNamesakes(ctx, &req.Options, &run)
		return cmdutil.ExitOK, sender.PrintSubmitted(ctx, s.Env, s.Client, &o.Common, &run, req.Task.Checkpoint != nil)
	}

	disconnect := tty.connect(ctx, s.Client)
	defer disconnect()

	f := &follower{
		Sender:  s,
		o:       o,
		tty:     tty,
		labels:  label.NewWorkers(&run),
		printer: follow.NewPrinter(o.printFormat(run.Several, s.Env.Color()), s.Out),
		endings: outcome.Endings{Several: run.Several, HasTerminal: req.Task.Terminal != nil},
	}
	needsAgent := req.Task.StdinStream != "" || req.Task.Terminal != nil || req.Options.Ephemeral
	f.rejoins = !needsAgent && s.Client.Addr() != client.ThisProcess
	return f.run(ctx, stream)
}

// noteFewerWorkers says so if -n asked for more workers than the job has got.
func noteFewerWorkers(e *cmdutil.Env, target tasks.Target, job *api.Submitted) {
	isWaiting := job.Unmatched != "" || job.Duplicate
	if used := len(job.Tasks); used > 0 && used < target.N && !isWaiting {
		e.Note("running on %d %s instead of %d, because no more are available; hint: to fail instead, add -expect %[3]d",
			used, phrase.Plural(used, "worker", "workers"), target.N)
	}
}

// submitWhenMatched calls submit until the agent accepts the run, or the wait for workers is over. The requests are short,
// because a signal ends the wait only between two of them: after an aborted request, the caller could not know
// whether a run was submitted. A message says once why the command waits.
func submitWhenMatched(s *sender.Sender, req *api.SubmitRequest, submit func(api.SubmitRequest) error) error {
	wait := tasks.DefaultOptions().WaitWorkers
	if seconds := req.Options.WaitWorkersSeconds; seconds != nil {
		if *seconds < 0 {
			return submit(*req) // the agent rejects it
		}
		wait = time.Duration(min(*seconds, jobcmd.MaxWaitSeconds) * float64(time.Second))
	}

	if wait == tasks.DetachedWait { // the agent does the waiting; only -on and -expect need workers now
		wait = tasks.DefaultOptions().WaitWorkers
		if len(req.Target.On) > 0 && req.Options.Expect == 0 && !req.Options.ExpectAll {
			wait = 2 * jobcmd.WaitSlice // enough for a worker that is joining
		}
	}

	start := time.Now()
	said := false
	for {
		left := wait - time.Since(start)
		r := *req
		r.Wait = max(time.Nanosecond, min(left, jobcmd.WaitSlice)) // 0 would mean no limit

		err := submit(r)
		mayWait := err != nil && left > jobcmd.WaitSlice && cmdutil.HasCode(err, api.CodeNoMatch)
		if !mayWait || s.Stop.Signalled() {
			return err
		}

		if !said && (time.Since(start) >= jobcmd.WaitUnsaid || req.Options.Need != nil) {
			said = true
			why := printable.Text(err.Error())
			s.Env.Status("waiting: %s", why)
			s.Env.RecordWait(why)
		}
	}
}

// dryRun prints which workers would get the task.
func dryRun(ctx context.Context, e *cmdutil.Env, o *Options, c *client.Client, req *api.SubmitRequest) error {
	if every := req.Options.Every; every != "" { // the agent validates -every only when it stores a job
		if _, err := calendar.Parse(every, req.Options.Zone, time.Now()); err != nil {
			return cmdflag.InvalidValue("-every", every, err)
		}
	}

	d, err := c.DryRun(ctx, *req)
	if err != nil {
		return err
	}

	t := render.Table{{"NAME", "TAKES", "WHY"}}
	for _, w := range d.Workers {
		t = append(t, []string{w.Name, render.YesNo(w.Takes), w.Why})
	}
	e.Print(o.JSON || o.JSONStream, d, t.Within(e.Columns()))

	if d.Error != nil {
		return d.Error
	}
	return nil
}

// startsLater reports whether a job waits for a time or for other jobs, and only then chooses its workers.
func startsLater(o *api.OptionsSpec) bool {
	hasTime := o.At != "" || o.Every != ""
	return hasTime || o.After != nil || o.AfterAny != nil
}
