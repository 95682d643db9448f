package mapcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobcmd"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
)

// runDetached submits all tasks at once. Then it prints the id of the job, or follows it.
func (m *mapper) runDetached(ctx context.Context) (int, error) {
	o := m.o
	run, err := m.handOver(ctx)
	if err != nil {
		return 0, err
	}
	if !o.attaches {
		return cmdutil.ExitOK, sender.PrintSubmitted(ctx, m.Env, m.Client, &o.Common, &run, o.Flags.IsSet("checkpoint"))
	}

	if run.Duplicate && o.tag { // the earlier job may have other inputs
		earlier, err := m.Client.RunTasks(ctx, run.Run)
		if err != nil {
			return 0, err
		}
		for _, t := range earlier.Tasks {
			m.tags.Add(t.Index, t.Input)
		}
	}

	view := &jobcmd.AttachOptions{Keep: o.keep, Lines: o.lines, Bar: o.bar, Joblog: o.joblog, JSONStream: o.JSONStream, Tags: m.tags}
	view.Common = o.Common
	view.OutDir = "." // the job has already recorded where its files go
	view.AsSubmitted = true

	status, err := jobcmd.Attach(ctx, m.Env, m.Client, view, run.Run)
	if m.Stop.Signalled() && !run.Duplicate {
		_, err = m.Client.Cancel(context.WithoutCancel(ctx), run.Run, tasks.StopCancel)
		return cmdutil.ExitCancelled, err
	}
	return status, err
}

// idPatience is how long an interrupted map -key or -limit waits for its job's ID, which it needs
// to cancel the job.
const idPatience = 5 * time.Second

// handOver submits a detached job with one task for each input.
func (m *mapper) handOver(ctx context.Context) (none api.Submitted, _ error) {
	e := m.Env
	o := m.o
	sent := 0
	said := time.Now()
	req := m.request()
	jobflags.WarnOfUnknownZone(e, &req.Options)

	// Once the last input is sent, the job may start. After a signal, the request must then still
	// return the job's ID, so that the job can be cancelled.
	var awaitsID atomic.Bool
	request, abort := context.WithCancelCause(context.WithoutCancel(ctx))
	defer abort(nil)

	defer context.AfterFunc(ctx, func() {
		if awaitsID.Load() {
			select {
			case <-time.After(idPatience):
			case <-request.Done():
			}
		}
		abort(context.Cause(ctx))
	})()

	var first *openJob
	run, err := m.Client.HandOver(request, req, func(send func(any) error) error {
		for in, err := range m.warnIfInputStaysOpen(m.inputs(ctx)) {
			if err != nil {
				return err
			}
			job := &openJob{Input: in}
			first = cmp.Or(first, job)

			t, err := m.inputTask(ctx, job)
			if err != nil {
				return fmt.Errorf("input %d: %w", in.Seq, err)
			}

			if err := send(&api.BatchTask{Index: &in.Index, TaskSpec: api.TaskSpec(*t)}); err != nil {
				return err
			}

			m.tags.Add(int(in.Index), in.Text)
			sent++
			if m.bar != nil && time.Since(said) >= barEvery {
				said = time.Now()
				fmt.Fprintf(e.Stderr, "\r%d inputs read", sent)
			}
		}

		awaitsID.Store(o.attaches)
		return context.Cause(ctx)
	})

	if m.bar != nil {
		io.WriteString(e.Stderr, "\r\x1b[K")
	}
	switch {
	case err != nil:
		return none, err
	case sent == 0 && !o.noEmpty:
		m.adviseAtOnce(noInputsText)
	}

	m.reportOmitted(sent > 0)
	sender.NoteAccepted(m.Env, &run, o.RunOptions.Reuse)
	m.WarnOfMissedKeepers(ctx, &req.Options, &run)
	sender.NoteLimits(m.Env, &o.Common, &req.Options, &run)
	m.WarnOfNamesakes(ctx, &req.Options, &run)
	if first != nil {
		m.sayEarlyHint(first)
	}
	return run, nil
}
