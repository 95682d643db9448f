package master

import (
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// The client of a batch receives results before they are in the journal. It only reports success
// once the agent would also report success after a restart.

// StoreEnd waits until the end of the follower's batch is on disk, unless the disk is full. The client of the batch calls it once,
// after its last event.
func (f *Follower) StoreEnd() {
	b := f.run.batch
	switch {
	case !b.m.isDurable(b.Options):
	case b.durable:
		b.m.syncJournal()
	default:
		b.storeSummary()
	}
}

// storeSummary records a successful batch that wasn't stored in the journal. It writes the same
// records as for an ended durable batch, but no blocks of tasks. map -pipe uses such a batch. The
// command also limits the blocks in flight, so its stream can have any length.
func (b *Batch) storeSummary() {
	m := b.m
	summary := b.summarize()
	if !summary.Succeeded() || summary.Interrupted && !summary.Found {
		return
	}

	m.mu.Lock()
	rec := record.Run{
		Target:   b.common.Target,
		Options:  b.common.Options,
		QueuedAt: schedule.StampOf(b.id.Time()),
		Stored:   true,
		Limit:    b.limit,
		Complete: true,
	}
	run := journal.Record{Kind: record.KindRun, ID: b.id, Value: rec.Encode()}

	item := m.retention.Open(b.id)
	item.EndedAt = m.clockTime()
	item.Bytes = int64(recordBlocks(len(run.Value))) * blockBytes

	stored := m.tryWrite([]journal.Record{run, summary.record(item)})
	m.retention.Add(item, true)
	b.addLabelLocked()
	m.addNameLocked(b.id, b.Options) // the batch may already have been removed from memory
	m.mu.Unlock()

	<-stored // after an error, the job is only remembered until the agent stops
}

// hasStoredTasksLocked reports whether the tasks of b are in the journal. It is false for an ended
// batch of which only the summary was stored.
func (b *Batch) hasStoredTasksLocked() bool {
	return b.durable && (!b.hasEndedLocked() || len(b.stored.item.Blocks) > 0)
}
