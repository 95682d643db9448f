package master

import (
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/store/release"
)

// The client of a batch gets its results before the journal has them. But it reports a success only when a restart of the
// agent would report one too.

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

// storeSummary gives a successful batch outside the journal the records of an ended one without blocks.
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
	run := journal.Record{Kind: record.KindRun, ID: b.id, Value: rec.Encode(release.StoredSummaries.Need())}

	item := m.retention.Open(b.id)
	item.EndedAt = m.clockTime()
	item.Bytes = int64(recordBlocks(len(run.Value))) * blockBytes

	stored := m.tryWrite([]journal.Record{run, summary.record(item)})
	m.retention.Add(item, true)
	m.addNameLocked(b.id, b.Options) // it may have left the memory
	m.mu.Unlock()

	<-stored // after an error, the job is known until the agent ends
}

// hasStoredTasksLocked reports whether the journal has the tasks of b. It is false for a batch that was read from its summary.
func (b *Batch) hasStoredTasksLocked() bool {
	return b.durable && (!b.hasEndedLocked() || len(b.stored.item.Blocks) > 0)
}
