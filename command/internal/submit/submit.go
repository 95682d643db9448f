package submit

import (
	"cmp"
	"context"
	"errors"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/files/label"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/jobs"
	"github.com/scagent/scagent/command/internal/outcome"
	"github.com/scagent/scagent/command/internal/received"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/release"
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

	defer o.BeginReuse(e)()

	req, b, err := o.request(e.Stdin, e.InformOf)
	if err == nil && o.Reuser != nil {
		err = cmp.Or(o.PinCommit(&b.Task, func(string) {}), o.Reuser.Check(&b.Task, req.Target))
	}
	if err != nil {
		return 0, err
	}

	o.reportReach(e, &b.Task)
	tty.addTo(&b.Task, &req.Options)

	return WithSender(e, o, b, func(ctx context.Context, s *Sender) (int, error) {
		if err := s.CheckPatterns(&req.Target); err != nil {
			return 0, err
		}

		// The options are set only now, because -after names jobs that the agent had to look up.
		o.SetOptions(&req.Options)
		if err := s.CheckDays(&req.Options); err != nil {
			return 0, err
		}

		WarnOfUnknownZone(e, &req.Options)
		s.WarnOfTokenHosts(ctx, &b.Task, req.Target)
		if o.DryRun && o.Reuser == nil {
			req.Task.Task = b.Task
			s.FitToAgent(&req.Task.Task)
			return cmdutil.ExitOK, dryRun(ctx, e, o, s.Client, req)
		}

		b.Task.JobInputs = append(b.Task.JobInputs, o.JobInputsOf(nil)...)
		if o.Reuser != nil {
			if err := s.prepareReuse(ctx, o, req); err != nil || o.DryRun {
				return cmdutil.ExitOK, err
			}
		}

		t := &req.Task.Task
		*t = b.Task
		if err := b.Build(ctx, &taskbuild.Item{Task: t}); err != nil {
			return 0, err
		}

		needsFetch := o.Detach || len(t.OutputsTemp) > 0
		placesLost := s.FitToAgent(t)
		if placesLost && needsFetch {
			e.Note("the agent of this host is too old to store -out-dir; give that option to scagent fetch")
		}
		return s.sendRequest(ctx, o, req, tty)
	})
}

// Sender is what submit and map need to submit a run and to print its events.
type Sender struct {
	Env     *cmdutil.Env
	Client  *client.Client
	Stop    *cmdutil.Interrupter
	Builder *taskbuild.Builder
	Out     *follow.Streams
	Hint    hinter

	agentRelease func() (release.Number, error) // it asks the agent once
}

// WithSender calls send with a sender that uses this host's agent or, where none runs, an agent that it
// starts for that time. Unless this is a dry run, the agent has the shared contents of b by then.
func WithSender(e *cmdutil.Env, o *Options, b *taskbuild.Builder, send func(context.Context, *Sender) (int, error)) (int, error) {
	l := agentcmd.LocalStart{LocalOptions: o.Local, Wait: o.RunOptions.WaitWorkers}
	if o.Target.Several() || o.AtOnceShare > 0 || o.image.source != nil {
		l.Settle = agentcmd.SettleTime // half a list of members would miss workers, their slots and their platforms
	}
	if flag := o.LastingFlag(); flag != "" {
		l.Refuse = errors.New(flag + " needs an agent that outlives this command, and none runs here; start one: scagent agent -role master")
	}

	return cmdutil.Interruptibly(e, func(ctx context.Context, stop *cmdutil.Interrupter) (int, error) {
		stop.AllowGrace(o.RunOptions.Grace)

		c, leave, err := agentcmd.ConnectOrStart(ctx, e, &o.Common, &l)
		if err != nil {
			return 0, err
		}
		defer leave()

		c = c.WithSources(o.fileSources()).WithPacking(o.packingText())
		c.Notify() // sends nothing: later streams include notices for the user
		if err := o.findJobs(ctx, e, c); err != nil {
			return 0, err
		}

		if err := o.FetchImage(ctx, e, c); err != nil {
			return 0, err
		}

		defer b.Release()
		if !o.DryRun || o.Reuser != nil {
			if err := b.Upload(ctx, c); err != nil {
				return 0, err
			}
		}

		return send(ctx, &Sender{
			Env:     e,
			Client:  c,
			Stop:    stop,
			Builder: b,
			Out:     follow.NewStreams(e),
			Hint:    hinter{Said: e.Quiet, o: o, tails: map[int][]byte{}},

			agentRelease: sync.OnceValues(func() (release.Number, error) { return cmdutil.AgentRelease(ctx, c) }),
		})
	})
}

// AgentHas reports whether the agent of this host knows a feature.
func (s *Sender) AgentHas(f *release.Feature) bool {
	number, err := s.agentRelease()
	return err == nil && number.Has(f)
}

// Cancel stops a run that this command has submitted.
func (s *Sender) Cancel(ctx context.Context, run tasks.ID) error {
	detached, err := s.Client.CancelUnlessDetached(ctx, run, tasks.StopCancel)
	if detached {
		return errors.New("the job is detached")
	}
	return err
}

// WriteResults is transfer.WriteResults. The files of a detached job stay with the agent too.
func (s *Sender) WriteResults(ctx context.Context, t *api.TaskStatus, write func() ([]string, error)) (notes []string, err error) {
	if s.Stop.Detached() {
		notes, err = write()
		notes = transfer.NotesBeyondError(t, notes)
	} else {
		notes, err = transfer.WriteResults(ctx, s.Client, t, write)
	}

	if err == nil {
		received.Add(t)
	}
	return notes, err
}

// OpenFeeder begins a batch, which outlasts a restart of the agent if it can.
func (s *Sender) OpenFeeder(ctx context.Context, r api.BatchRequest) (*follow.Feeder, error) {
	r.Rejoinable = !r.InMemory && s.AgentHas(release.Rejoining)
	r.Detachable = r.Detachable && r.Rejoinable
	return follow.OpenFeeder(ctx, s.Client, r, func(run tasks.ID) *transfer.Resumer { return s.newResumer(run, follow.SubmitterPatience) })
}

// sendRequest submits the task, and follows it unless it is detached.
func (s *Sender) sendRequest(ctx context.Context, o *Options, req *api.SubmitRequest, tty *ttySession) (int, error) {
	if !s.Stop.Submitting(s.Client) {
		return 0, cmdutil.ErrInterrupted
	}
	stopSending := s.Builder.LiveStdin().SendRest(ctx, s.Client)
	defer stopSending()

	req.Unmatched = req.Unmatched || o.Detach // a detached task is queued even if no worker matches yet

	var run api.Submitted
	var stream *client.Stream // nil with -detach
	err := s.submitWhenMatched(req, func(r api.SubmitRequest) (err error) {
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
		s.Env.InformOf(w.Text)
	}
	NoteAccepted(s.Env, &run, o.RunOptions.Reuse)

	if o.Detach {
		s.sayEarlyHint(o)
		return cmdutil.ExitOK, PrintSubmitted(ctx, s.Env, s.Client, &o.Common, &run, req.Task.Task.Checkpoint != nil)
	}

	disconnect := tty.connect(ctx, s.Client)
	defer disconnect()

	f := &follower{
		Sender:  s,
		o:       o,
		tty:     tty,
		labels:  label.NewWorkers(&run),
		printer: follow.NewPrinter(o.printFormat(run.Several, s.Env.Color()), s.Out),
		endings: outcome.Endings{Several: run.Several},
	}
	needsAgent := req.Task.Task.StdinStream != "" || req.Task.Task.Terminal != nil || req.Options.Ephemeral
	f.rejoins = !needsAgent && s.Client.Addr() != client.ThisProcess
	return f.run(ctx, stream)
}

// submitWhenMatched calls submit until the agent accepts the run, or the wait for workers is over. The requests are short,
// because a signal ends the wait only between two of them: after an aborted request, the caller could not know
// whether a run was submitted. A message says once why the command waits.
func (s *Sender) submitWhenMatched(req *api.SubmitRequest, submit func(api.SubmitRequest) error) error {
	wait := tasks.DefaultOptions().WaitWorkers
	if seconds := req.Options.WaitWorkersSeconds; seconds != nil {
		if *seconds < 0 {
			return submit(*req) // the agent rejects it
		}
		wait = time.Duration(min(*seconds, jobs.MaxWaitSeconds) * float64(time.Second))
	}

	if wait == tasks.DetachedWait { // the agent waits; only -on and -expect need workers now
		wait = tasks.DefaultOptions().WaitWorkers
		if len(req.Target.On) > 0 && req.Options.Expect == 0 && !req.Options.ExpectAll {
			wait = 2 * jobs.WaitSlice // enough for a worker that is joining
		}
	}

	start := time.Now()
	said := false
	for {
		left := wait - time.Since(start)
		r := *req
		r.Wait = max(time.Nanosecond, min(left, jobs.WaitSlice)) // 0 would mean no limit

		err := submit(r)
		mayWait := err != nil && left > jobs.WaitSlice && cmdutil.HasCode(err, api.CodeNoMatch)
		if !mayWait || s.Stop.Signalled() {
			return err
		}

		if !said && (time.Since(start) >= jobs.WaitUnsaid || req.Options.Need != nil) {
			said = true
			s.Env.InformOf("waiting: " + err.Error())
		}
	}
}

// NoteAccepted says if workers are left out of a job, if no worker matches it, or if an earlier job stands for it.
func NoteAccepted(e *cmdutil.Env, s *api.Submitted, mayBeReused bool) {
	if s.LeftOut != "" {
		e.Inform("left out: %s", printable.Text(s.LeftOut))
	}

	switch why := printable.Text(s.Unmatched); {
	case why == "":
	case mayBeReused:
		e.Inform("%s; the job is accepted, and needs a worker unless it is reused", why)
	default:
		e.Inform("waiting: %s; the job is accepted, and waits for a worker; to drop it: scagent cancel %s", why, IDOf(s).Short())
	}

	if s.Duplicate {
		e.Inform("nothing was submitted: %s has the same -key", IDOf(s).Short())
	}
}

// IDOf returns the id by which users know a job: that of its run, or of its only task.
func IDOf(s *api.Submitted) tasks.ID {
	if !s.Several && len(s.Tasks) == 1 {
		return s.Tasks[0].ID
	}
	return s.Run
}

// PrintSubmitted prints the id of a detached job, and says which host must stay on unless the keepers have the job.
func PrintSubmitted(ctx context.Context, e *cmdutil.Env, cl *client.Client, o *cmdutil.Common, run *api.Submitted, savesCheckpoints bool) error {
	if err := e.Print(o.JSON, run, IDOf(run).String()+"\n"); err != nil {
		return err
	}

	keepersHaveJob := run.From != ""
	if keepersHaveJob || o.Quiet {
		return nil
	}

	until := "all its tasks have started"
	if savesCheckpoints {
		until = "the job ends, to receive its checkpoints"
	}

	info, _ := cl.Info(ctx) // the job is accepted all the same
	e.Note("%s keeps the job and must stay on until %s; other hosts can keep jobs, see: scagent keep -h", cmp.Or(printable.Text(info.Name), "this host"), until)
	if run.OlderWorkers != "" {
		e.Note("older workers stop the tasks when that host has been away for 10 minutes; upgrade %s", printable.Text(run.OlderWorkers))
	}
	return nil
}

// dryRun prints which workers would get the task.
func dryRun(ctx context.Context, e *cmdutil.Env, o *Options, c *client.Client, req *api.SubmitRequest) error {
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
