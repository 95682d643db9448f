package agent

import (
	"context"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/reuse"
)

// This file has the methods of jobs.Backend that Agent lacks. Those that concern a job's owner are
// in task_owner.go.

// Submit is like Agent.Submit, but also accepts a job with Options.Limits.
func (b backend) Submit(ctx context.Context, s tasks.Submission) (*master.Run, error) {
	release, err := b.claimKeyOfRetry(ctx, &s)
	if err != nil {
		return nil, err
	}
	defer release()

	return b.submit(ctx, s)
}

// SubmitFollowed is like Agent.SubmitFollowed, but also accepts a job with Options.Limits.
func (b backend) SubmitFollowed(ctx context.Context, s tasks.Submission) (*master.Run, *master.Follower, error) {
	return b.submitFollowed(ctx, s)
}

// BeginBatch is like Agent.OpenBatchFollowed, but also accepts a job with Options.Limits.
func (b backend) BeginBatch(target tasks.Target, options tasks.Options, limit int) (*master.Batch, *master.Follower, error) {
	batch, f, err := b.openBatchFollowed(target, options, limit)
	if err != nil {
		return nil, nil, err
	}
	return batch.Batch, f, nil
}

// AddToBatch is like Batch.AddAt.
func (b backend) AddToBatch(ctx context.Context, batch *master.Batch, index uint32, t *tasks.Task) (tasks.ID, error) {
	return (&Batch{Batch: batch, q: &b.queue}).AddAt(ctx, index, t)
}

// FindReusable returns nil if s would reuse an earlier result (see tasks.Options.Reuse), and
// otherwise the reason why not. See master.Master.FindReusable for promise.
func (b backend) FindReusable(ctx context.Context, s tasks.Submission, promise bool) (*reuse.Miss, error) {
	done, err := b.prepare(ctx, &s)
	if err != nil {
		return nil, err
	}
	defer done()
	return b.master.FindReusable(ctx, s, promise)
}

// Overview returns the summary of a job and up to 1,000 of its tasks.
func (b backend) Overview(run tasks.ID) (s master.Summary, failed []tasks.Result, err error) {
	s, err = lookUp(&b.queue, run, func(m *master.Master, run tasks.ID) (s master.Summary, err error) {
		s, failed, err = m.Overview(run)
		return s, err
	})
	return s, failed, err
}

// Repeat returns a submission that reruns the unsuccessful tasks of a job.
func (b backend) Repeat(id tasks.ID) (tasks.Submission, error) {
	return lookUp(&b.queue, id, (*master.Master).Repeat)
}

// Unfinished returns the tasks to rerun for a batch that is stored on disk.
func (b backend) Unfinished(id tasks.ID) (*master.Repetition, error) {
	return lookUp(&b.queue, id, (*master.Master).Unfinished)
}

// DropFiles deletes the output files of an ended task or job.
func (b backend) DropFiles(id tasks.ID) error {
	_, err := lookUp(&b.queue, id, func(m *master.Master, id tasks.ID) (any, error) { return nil, m.DropFiles(id) })
	return err
}

// FindID returns up to five IDs of tasks and jobs that end with e.
func (b backend) FindID(e tasks.Ending) ([]tasks.ID, error) {
	if err := b.running(); err != nil {
		return nil, err
	}
	return b.master.FindID(e)
}

// NewestTasks is like Agent.Tasks, but returns the last limit tasks instead of the first.
func (b backend) NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return list(&b.queue, (*master.Master).Newest, after, states, limit)
}

// TasksBefore returns the last limit tasks before the given ID.
func (b backend) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return list(&b.queue, (*master.Master).Before, before, states, limit)
}

// Runs lists up to limit jobs that were submitted to this agent.
func (b backend) Runs(limit int) []master.Summary {
	if b.running() != nil {
		return nil
	}
	return b.master.Runs(limit)
}

// PackSize returns the size of a blob without reading it, or 0 if the blob isn't available.
func (b backend) PackSize(hash string) int64 {
	if store := b.Layers(); store != nil {
		return store.SizeOf(hash)
	}
	return 0
}

// Named implements jobs.Backend.
func (b backend) Named(name string, owner ownership.Identity) []master.NamedJob {
	return b.master.Named(name, owner)
}

// ChangeLimit lets the job service change a limit in all jobs of an owner.
func (b backend) ChangeLimit(ctx context.Context, owner ownership.Identity, limit tasks.Limit) (int, error) {
	return b.master.ChangeLimit(ctx, owner, limit)
}

// FreeKey implements jobs.Backend.
func (b backend) FreeKey(id tasks.ID) (tasks.ID, bool) { return b.master.FreeKey(id) }

// Removal implements jobs.Backend.
func (b backend) Removal(run tasks.ID) *tasks.Removal { return b.master.Removal(run) }

// Storage implements jobs.Backend.
func (b backend) Storage() master.Storage { return b.master.Storage() }
