package sender

import (
	"context"
	"errors"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/agent/files/delivery"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/agent/files/sums"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/agentcmd"
	"github.com/scagent/scagent/command/internal/cmdflag"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/follow"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
)

// Sender is what a command needs to submit a run and to print its events.
type Sender struct {
	Env     *cmdutil.Env
	Client  *client.Client
	Stop    *cmdutil.Interrupter
	Builder *taskbuild.Builder
	Out     *follow.Streams
	Hint    hints.MissingFiles
}

// With connects to this host's agent, or starts a temporary one if none is running, and calls send.
// Unless this is a dry run, it first uploads the files in b that all tasks share.
func With(e *cmdutil.Env, o *jobflags.Job, b *taskbuild.Builder, send func(context.Context, *Sender) (int, error)) (int, error) {
	l := agentcmd.LocalStart{LocalOptions: o.Local, Wait: o.RunOptions.WaitWorkers}
	if o.Target.Several() || o.NeedsMembers() || o.AtOnceShare > 0 || o.ImageName() != "" {
		l.Settle = agentcmd.SettleTime // an incomplete member list would miss workers, slots and platforms
	}
	if flag := o.LastingFlag(); flag != "" {
		l.Refuse = errors.New(flag + " needs an agent running on this host; hint: start one with: scagent agent -role master")
	}

	return cmdutil.Interruptibly(e, func(ctx context.Context, stop *cmdutil.Interrupter) (int, error) {
		stop.AllowGrace(o.RunOptions.Grace)

		c, leave, err := agentcmd.ConnectOrStart(ctx, e, &o.Common, &l)
		if err != nil {
			return 0, err
		}
		defer leave()

		c = c.WithSources(o.FileSources()).WithPacking(o.PackingText())
		c.Notify() // sends nothing: later streams include notices for the user

		if info, err := c.Info(ctx); err == nil { // if the agent doesn't answer, the submission will report it
			o.InheritVariables(e, &b.Task, info.Posture == "secured")
			if err := cmdutil.CheckRelease(&info, &b.Task); err != nil {
				return 0, err
			}
			e.NoteJoinError(&info)
		}

		if err := o.ResolveHosts(ctx, e, c); err != nil {
			return 0, err
		}
		if err := o.FindJobs(ctx, e, c); err != nil {
			return 0, err
		}

		warnOfProject(e, o)
		if err := o.FetchImage(ctx, e, c); err != nil {
			return 0, err
		}

		if !o.DryRun {
			if err := supplyEarlierFiles(ctx, e, o, c); err != nil {
				return 0, err
			}
		}

		uploaded := sums.Open(cacheFile(e, "uploads"))
		b.UseCache(&transfer.FileCache{Agent: c, Sums: uploaded})
		defer uploaded.Save()

		defer b.Release()
		if !o.DryRun || b.Sum != nil { // with -reuse, Upload only computes checksums
			if err := b.Upload(ctx, c); err != nil {
				return 0, err
			}
			uploaded.Save() // for commands that start while this one runs
			NoteProject(e, b)
		}

		hint := hints.NewMissingFiles(e, o, b.Listing)
		hint.SystemOf = systemsOfWorkers(ctx, c)

		out := follow.NewStreams(e)
		if p := b.Task.Project; p != nil {
			out.Notices.Project = p.Path
		}

		return send(ctx, &Sender{
			Env:     e,
			Client:  c,
			Stop:    stop,
			Builder: b,
			Out:     out,
			Hint:    hint,
		})
	})
}

// Cancel stops a run that this command has submitted.
func (s *Sender) Cancel(ctx context.Context, run tasks.ID) error {
	detached, err := s.Client.CancelUnlessDetached(ctx, run, tasks.StopCancel)
	if detached {
		return errors.New("the job is detached")
	}
	return err
}

// NewReceiver returns the receiver that downloads the files of a job that this command has
// submitted. It fills in the fields of c that follow from the flags and the connection.
func (s *Sender) NewReceiver(o *jobflags.Job, flags *cmdflag.Set, c delivery.Config) *delivery.Receiver {
	c.Agent = s.Client
	c.Purpose = decide.Following
	c.Dir = o.OutDir
	c.DirIsChosen = flags.IsSet("out-dir")
	c.Followed.EndsWithCommand = s.Client.Addr() == client.ThisProcess
	c.Followed.IsDetached = s.Stop.Detached
	return delivery.New(c)
}

// OpenFeeder begins a batch, which outlasts a restart of the agent if it can.
func (s *Sender) OpenFeeder(ctx context.Context, r api.BatchRequest) (*follow.Feeder, error) {
	r.Rejoinable = !r.InMemory
	r.Detachable = r.Detachable && r.Rejoinable
	return follow.OpenFeeder(ctx, s.Client, r, func(run tasks.ID) *jobstream.Resumer { return s.NewResumer(run, follow.SubmitterPatience) })
}

// NewResumer returns a Resumer that waits for the agent to return, for a job that this command has
// submitted. A signal ends the wait.
func (s *Sender) NewResumer(run tasks.ID, patience time.Duration) *jobstream.Resumer {
	r := follow.NewResumer(s.Env, run, patience)
	r.GivesUp = s.Stop.Signalled
	return r
}
