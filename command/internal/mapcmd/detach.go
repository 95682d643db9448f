package mapcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/jobs"
	"github.com/scagent/scagent/command/internal/submit"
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
		return cmdutil.ExitOK, submit.PrintSubmitted(ctx, m.Env, m.Client, &o.Common, &run, o.Flags.IsSet("checkpoint"))
	}

	view := &jobs.AttachOptions{Keep: o.keep, Lines: o.lines, Bar: o.bar, Joblog: o.joblog, JSONStream: o.JSONStream}
	view.Common = o.Common
	view.OutDir = "." // the job has its places

	status, err := jobs.Attach(ctx, m.Env, m.Client, view, run.Run)
	if m.Stop.Signalled() && !run.Duplicate {
		_, err = m.Client.Cancel(context.WithoutCancel(ctx), run.Run, tasks.StopCancel)
		return cmdutil.ExitCancelled, err
	}
	return status, err
}

// handOver submits a detached run with a task for each input.
func (m *mapper) handOver(ctx context.Context) (none api.Submitted, _ error) {
	e := m.Env
	o := m.o
	sent := 0
	said := time.Now()
	req := m.request()
	if err := m.CheckDays(&req.Options); err != nil {
		return none, err
	}
	submit.WarnOfUnknownZone(e, &req.Options)

	var first *openJob
	run, err := m.Client.HandOver(ctx, req, func(send func(any) error) error {
		for in, err := range m.inputs(ctx) {
			if err != nil {
				return err
			}
			job := &openJob{Input: in}
			first = cmp.Or(first, job)

			t, err := m.inputTask(ctx, job)
			if err != nil {
				return fmt.Errorf("input %d: %w", in.Seq, err)
			}

			if err := send(&api.BatchTask{Index: &in.Index, TaskSpec: api.TaskSpec{Task: *t}}); err != nil {
				return err
			}

			sent++
			if m.bar != nil && time.Since(said) >= barEvery {
				said = time.Now()
				fmt.Fprintf(e.Stderr, "\r%d inputs read", sent)
			}
		}
		return nil
	})

	if m.bar != nil {
		io.WriteString(e.Stderr, "\r\x1b[K")
	}
	switch {
	case err != nil:
		return none, err
	case sent == 0 && !o.noEmpty:
		m.noteAtOnce("there were no inputs; on the command line they come after :::")
	}

	o.ReportOmitted(m.noteAtOnce, sent > 0)
	submit.NoteAccepted(m.Env, &run, o.RunOptions.Reuse)
	if first != nil {
		m.sayEarlyHint(first)
	}
	return run, nil
}
