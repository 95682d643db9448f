package agent

import (
	"cmp"
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/worker"
)

// Batch is a job to which tasks can be added while it runs. Create one with Agent.OpenBatch.
//
// Call Add for each task and then Seal, and range over Results in another goroutine. Results yields
// the results as the tasks end, and stops after the last one or when its context ends. Cancel stops
// the remaining tasks. For the other methods, see Batch and Run in package tasks/master.
type Batch struct {
	*master.Batch
	q *queue
}

// Add queues a task and returns its ID. If the batch is at its limit (see Agent.OpenBatch), Add
// first waits for a free place, or until ctx ends. It also fails if the task is invalid, if no
// worker matches (tasks.ErrNoMatch), if too many tasks are queued (tasks.ErrFull), or after Seal
// (tasks.ErrSealed).
func (b *Batch) Add(ctx context.Context, t *tasks.Task) (tasks.ID, error) {
	t, needs, done, err := b.prepare(ctx, t)
	if err != nil {
		return tasks.ID{}, err
	}
	defer done()
	return b.Batch.Add(ctx, t, needs...)
}

// AddAt is like Add, but lets the caller choose the task's index, which appears in Result.Index.
// Add numbers the tasks from 0.
func (b *Batch) AddAt(ctx context.Context, index uint32, t *tasks.Task) (tasks.ID, error) {
	t, needs, done, err := b.prepare(ctx, t)
	if err != nil {
		return tasks.ID{}, err
	}
	defer done()
	return b.Batch.AddAt(ctx, index, t, needs...)
}

// prepare completes one task of the batch, as queue.prepare does for a submission. It copies t only
// if it has to change it, which is rare.
func (b *Batch) prepare(ctx context.Context, t *tasks.Task) (ready *tasks.Task, needs []string, done func(), err error) {
	needsNoCopy := len(t.Packed) <= tasks.MaxValueBytes && t.Ship == "" && b.q.cfg.Propagate == nil && tasks.Metadata(ctx) == nil
	if needsNoCopy && worker.CallDepth(ctx) == 0 {
		needs, err = b.q.needs(t)
		return t, needs, noDone, err
	}

	s := tasks.Submission{Task: *t}
	done, err = b.q.prepare(ctx, &s)
	borrowSlots(ctx, &s.Task)
	return &s.Task, s.Needs, done, err
}

// OpenBatch starts a job to which many tasks can be added. Each task runs on one of the workers
// that the target allows. Set options from tasks.DefaultOptions; invalid ones give an error that
// wraps tasks.ErrBadOptions. The batch exists only in memory, unless options.Durable is set.
//
// Batch.Add waits while limit tasks are unfinished or have unread results. A limit of 0 means
// 10,000. A batch that is both Durable and Detached differs: Add doesn't wait for earlier tasks,
// limit is how many tasks may run at once, and 0 means 1,000,000.
func (q *queue) OpenBatch(target tasks.Target, options tasks.Options, limit int) (*Batch, error) {
	if err := cmp.Or(q.maySubmit(), refuseLimits(&options)); err != nil {
		return nil, err
	}

	q.setOwner(&options)
	defer q.figures.prepare(q.ctx, &target)()
	b, err := q.master.OpenBatch(target, options, limit)
	if err != nil {
		return nil, err
	}
	return &Batch{b, q}, nil
}

// OpenBatchFollowed is like OpenBatch, but also returns a Follower that receives the results. The
// caller must read from the Follower and close it.
func (q *queue) OpenBatchFollowed(target tasks.Target, options tasks.Options, limit int) (*Batch, *master.Follower, error) {
	if err := refuseLimits(&options); err != nil {
		return nil, nil, err
	}
	return q.openBatchFollowed(target, options, limit)
}

func (q *queue) openBatchFollowed(target tasks.Target, options tasks.Options, limit int) (*Batch, *master.Follower, error) {
	if err := q.maySubmit(); err != nil {
		return nil, nil, err
	}

	q.setOwner(&options)
	defer q.figures.prepare(q.ctx, &target)()
	b, f, err := q.master.OpenBatchFollowed(target, options, limit)
	if err != nil {
		return nil, nil, err
	}
	return &Batch{b, q}, f, nil
}
