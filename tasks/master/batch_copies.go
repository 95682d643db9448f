package master

import (
	"context"
	"iter"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/retention"
)

// submitCopies submits a new detached batch with copies of another batch's tasks, whose ids are
// yielded by the argument of. s provides only the target and the options.
func (m *Master) submitCopies(ctx context.Context, s tasks.Submission, limit int, of iter.Seq[tasks.ID], changes Changes) (*Run, error) {
	b, err := m.OpenBatch(s.Target, s.Options, limit)
	if err != nil {
		return nil, err
	}

	for id := range of {
		if err := b.addCopy(ctx, id, changes); err != nil {
			b.Cancel(tasks.StopCancel)
			return nil, err
		}
	}
	return b.Run, b.Commit()
}

// addCopy adds a copy of a task of another durable batch.
func (b *Batch) addCopy(ctx context.Context, id tasks.ID, changes Changes) error {
	t, block, n, err := b.m.archive.BlockTask(id)
	if err != nil {
		return err
	}

	old, needs := t, block.NeedsOf(n)
	if changes.Input != nil {
		if err := changes.Input(block.Indexes[n], &t); err != nil {
			return err
		}
	}
	if t.Kind != old.Kind || t.Content != old.Content { // the needed interpreter belonged to the replaced program
		needs = nil
	}

	_, err = b.AddAt(ctx, block.Indexes[n], &t, needs...)
	return err
}

// submitTasksAgain submits a new batch with copies of the tasks of the detached batch b, leaving
// out cancelled tasks.
func (b *Batch) submitTasksAgain(ctx context.Context, s tasks.Submission, changes Changes) (*Run, error) {
	b.m.mu.Lock()
	blocks := slices.Clone(b.stored.item.Blocks)
	limit := b.changeLocked().Limit(b.limit)
	b.m.mu.Unlock()

	wanted := func(yield func(tasks.ID) bool) {
		for id := range retention.EachID(blocks) {
			r, _ := b.m.Task(id) // addCopy reports any error
			if r.State != tasks.StateCancelled && !yield(id) {
				return
			}

		}
	}
	return b.m.submitCopies(ctx, s, limit, wanted, changes)
}
