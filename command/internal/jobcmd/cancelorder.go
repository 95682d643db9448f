package jobcmd

import (
	"context"
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// cancellation cancels several jobs, in an order that keeps the end of one from starting another. A
// single request can't do that, because the jobs may belong to different agents.
type cancellation struct {
	e      *cmdutil.Env
	client *client.Client
	reason tasks.StopReason

	status  int      // the command's exit status
	stopped int      // the number of tasks cancelled
	running int      // tasks still in their grace period; counted only on a terminal
	silent  []string // workers that were not reached
}

// jobToCancel is a job with the counts of its tasks, if they are known.
type jobToCancel struct {
	id      tasks.ID
	open    int // unfinished tasks before the cancellation
	dropped int
}

// cancelAll cancels the jobs in operands. It first cancels all waiting tasks, and only then the
// running ones, whose slots would otherwise be filled again. It starts with the newest job, which
// may be waiting for an older one to end.
func (c *cancellation) cancelAll(ctx context.Context, operands []string) error {
	f := finder{e: c.e, cl: c.client, purpose: ToChange}
	ids, rejected, err := f.findAll(ctx, operands)
	if err != nil {
		return err
	}
	for _, err := range rejected {
		c.status = c.e.Fail(err)
	}

	if len(ids) == 1 {
		return c.cancel(ctx, jobToCancel{id: ids[0]})
	}
	slices.SortStableFunc(ids, func(a, b tasks.ID) int { return b.CompareAge(a) })

	var inSlots []jobToCancel
	for _, id := range ids {
		job, hasSlots := c.dropBesideRunning(ctx, id)
		if hasSlots {
			inSlots = append(inSlots, job)
		} else if err := c.cancel(ctx, job); err != nil {
			return err
		}
	}

	for _, job := range inSlots {
		if err := c.cancel(ctx, job); err != nil {
			return err
		}
	}
	return nil
}

// dropBesideRunning reports whether a job has running tasks and, if so, cancels its queued ones. It
// ignores errors, because cancel will run into them again.
func (c *cancellation) dropBesideRunning(ctx context.Context, id tasks.ID) (_ jobToCancel, hasSlots bool) {
	run, _ := c.client.Run(ctx, id)
	job := jobToCancel{id: id, open: run.Queued + run.Running}
	if run.Running == 0 {
		return job, false
	}

	if run.Queued > 0 || run.Growing {
		job.dropped, _ = c.client.Drop(ctx, id)
	}
	return job, true
}

// cancel cancels one job. It prints an error from the API and sets the exit status, and returns any
// other error.
func (c *cancellation) cancel(ctx context.Context, job jobToCancel) error {
	answer, err := c.client.CancelAndReport(ctx, job.id, c.reason)
	if answer.Stopped > 0 && c.e.ErrTerminal { // scripts get the same line, however long the tasks take
		run, _ := c.client.Run(ctx, job.id) // only needed for the note
		c.running += run.Running
	}

	// A task that is being recalled from a worker's queue is counted by both Drop and the
	// cancellation, so cap the sum.
	c.stopped += max(answer.Stopped, min(answer.Stopped+job.dropped, job.open))
	if answer.SilentWorkers != nil {
		c.silent = append(c.silent, *answer.SilentWorkers...)
	}

	if errors.As(err, new(*api.Error)) {
		c.status = c.e.Fail(err)
		return nil
	}
	return err
}
