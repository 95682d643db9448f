package jobs

import (
	"context"
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
)

// cancellation stops jobs in an order in which the end of one starts no other. The jobs may belong to several agents, so no single
// request can do that.
type cancellation struct {
	e      *cmdutil.Env
	client *client.Client
	reason tasks.StopReason

	status  int      // of the command
	stopped int      // tasks
	running int      // tasks that use their grace; only counted for a terminal
	silent  []string // workers that were not reached
}

// jobToCancel is a job with the counts of its tasks, if they are known.
type jobToCancel struct {
	id      tasks.ID
	open    int // before the cancellation
	dropped int
}

// cancelAll first stops all tasks that wait, and then frees the slots. It begins with the newest job, because that may wait for
// the end of an older one.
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

// dropBesideRunning reports whether a job has running tasks, and then drops its others. It ignores errors, which cancel meets again.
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

// cancel stops a job. It prints an error of the API, and returns any other.
func (c *cancellation) cancel(ctx context.Context, job jobToCancel) error {
	answer, err := c.client.CancelAndReport(ctx, job.id, c.reason)
	if answer.Stopped > 0 && c.e.ErrTerminal { // scripts get one line, whenever the tasks end
		run, _ := c.client.Run(ctx, job.id) // the tasks are cancelled all the same
		c.running += run.Running
	}

	// Both requests count a task that is on its way back from the queue of a worker.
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
