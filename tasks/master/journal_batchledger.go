package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/output"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// blockRecords is the ledger of a detached batch. It stores the tasks in blocks (batch_blocks.go),
// and a task's result omits the fields that are already in its block.
type blockRecords struct{ b *Batch }

func (l blockRecords) flush()            { l.b.flushLocked() }
func (l blockRecords) wantsExtras() bool { return true }
func (l blockRecords) releaseFiles(t *task, fate retention.Fate) {
	l.b.m.retention.ReleaseFiles(l.b.id, t.ID, fate)
}

func (l blockRecords) saveRun(r *Run) {
	if r.phase != life.RunAccepting { // otherwise Commit writes it
		r.m.write(l.b.runRecordLocked())
	}
}

func (l blockRecords) recordEnd(t *task, r *tasks.Result) {
	records := l.b.endRecordsLocked(t, r)
	l.b.stored.item.HasOutput = l.b.stored.item.HasOutput || hasOutput(r)

	if item := l.b.stored.item; project.HasResults(r.Outputs) && !item.Unfetched {
		item.Unfetched = true
		records = append(records, l.b.runRecordLocked())
	}
	t.publishAfter(r, records)
}

func (l blockRecords) keepFiles(t *task) {
	s := l.b.stored
	s.known++
	s.item.AddOutputs(t.ID, storedOutputs(t.result))
	s.item.AddInputs(t.ID, t.takeInputsForRetry()...)
}

func (l blockRecords) retain(r *Run) {
	m, b := r.m, l.b
	b.flushLocked()
	b.lastEnd = cmp.Or(b.lastEnd, schedule.StampOf(time.Now())) // the batch may have no tasks

	b.retainListLocked()

	e := b.stored.item
	e.SetSchedule(r.Options)
	e.EndedAt = m.clockTime()
	e.HasFailed = b.counts.Done < int(b.count)+b.missingLocked()
	e.Unfetched = e.Unfetched || m.checkpoints.awaitFetch(r)
	e.Bytes += int64(b.blocks) * blockBytes

	m.write(b.runRecordLocked(), r.summaryLocked().record(e))
	m.retention.Add(e, len(r.followers) > 0)
}

// lateBlockRecords is the ledger of a batch with a connected client. The client gets each result at
// once, and the result is written to the journal within a second.
type lateBlockRecords struct{ blockRecords }

// wantsExtras turns false once the batch's records grow too large, so that a long-running batch
// doesn't fill the disk.
func (l lateBlockRecords) wantsExtras() bool {
	return l.b.m.retention.Limits().KeepsExtras(int64(l.b.blocks) * blockBytes)
}

func (l lateBlockRecords) recordEnd(t *task, r *tasks.Result) {
	stored := r
	if !l.wantsExtras() && r.State == tasks.StateDone { // the client gets the output, so don't store it
		stored = output.Strip(r)
		if !t.run.resumes { // a rejoining client needs the list, to notice that the files are gone
			stored.Outputs = nil
		}
	}

	l.b.recordLaterLocked(t, r, l.b.endRecordsLocked(t, stored))
	t.publishEnd(r)
}

// recordLaterLocked buffers the records rs for the result of t, and writes them within a second.
// The client may see the result earlier, but then has its own copy.
func (b *Batch) recordLaterLocked(t *task, r *tasks.Result, rs []journal.Record) {
	s := b.stored
	if t.extra != nil && !t.mayRunAgain(r.State) { // keepFiles holds the inputs of tasks that may run again
		s.inputs = append(s.inputs, t.extra.contents...)
		t.extra.contents = nil
	}

	b.flushSoonLocked()
	s.later = append(s.later, rs...)
	if len(s.later) >= blockTasks {
		b.flushLocked()
	}
}

// endRecordsLocked returns the records that the journal gets when a task of the batch ends.
func (b *Batch) endRecordsLocked(t *task, r *tasks.Result) []journal.Record {

	rs := record.ForEnd(r, record.EncodeStoredEnd(r, b.stored.ends), t.hasRecord || t.Stop != 0)
	b.stored.ends++
	b.blocks += recordBlocks(len(rs[0].Value))

	if changed := b.stored.extremes.Add(r); changed {
		rs = append(rs, journal.Record{Kind: record.KindExtremes, ID: b.id, Value: record.Encode(&b.stored.extremes)})
	}

	var kept retention.Item
	kept.AddOutputs(t.ID, storedOutputs(r))
	if t.extra != nil && t.mayRunAgain(r.State) {
		kept.AddInputs(t.ID, t.extra.contents...)
	}
	if kept.HadFiles {
		rs = append(rs, record.ForFiles(t.ID, kept.Files[t.ID]))
	}
	return rs
}

// runRecordLocked returns the record of a durable batch.
func (b *Batch) runRecordLocked() journal.Record {
	rec := record.Run{
		Target:      b.common.Target,
		Options:     b.common.Options,
		QueuedAt:    schedule.StampOf(b.id.Time()),
		Start:       b.storedStartLocked(),
		Recipe:      b.isRecipeLocked(),
		Stored:      true,
		Limit:       b.limit,
		Complete:    b.sealed && !b.interrupted && b.missingLocked() == 0,
		Unsent:      b.unsentLocked(),
		List:        b.list.record,
		AllRecorded: b.Options.Rejoinable && !b.stored.reservation.isNeeded,
		Stopped:     b.stored.stopped || b.stored.isCancelled,
		Why:         b.stored.item.Why,
		Cause:       b.stored.item.Cause,
		Unfetched:   b.stored.item.Unfetched,

		CancelledBy: b.stored.item.CancelledBy,
	}
	rec.Options.Limits = b.limitsTextLocked()
	if rec.Options.Detached {
		rec.Blocks = len(b.stored.item.Blocks)
	}
	return journal.Record{Kind: record.KindRun, ID: b.id, Value: rec.Encode()}
}
