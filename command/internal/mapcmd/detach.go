package mapcmd

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/submit"
)

// handOver submits a detached run with a task for each input, and prints its id.
func (m *mapper) handOver(ctx context.Context) error {
	e := m.Env
	o := m.o
	sent := 0
	said := time.Now()
	req := m.request()
	if err := m.CheckDays(&req.Options); err != nil {
		return err
	}
	submit.WarnOfUnknownZone(e, &req.Options)

	var first *openJob
	run, err := m.Client.HandOver(ctx, req, func(send func(any) error) error {
		for in, err := range o.table.inputs {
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
		return err
	case sent == 0 && !o.noEmpty:
		m.noteAtOnce("there were no inputs; on the command line they come after :::")
	}

	o.ReportOmitted(m.noteAtOnce, sent > 0)
	submit.NoteAccepted(m.Env, &run)
	if first != nil {
		m.sayEarlyHint(first)
	}
	return submit.PrintSubmitted(ctx, e, m.Client, &o.Common, &run, o.Flags.IsSet("checkpoint"))
}
