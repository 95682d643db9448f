package master

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
	"github.com/scagent/scagent/tasks/wire"
)

// A client only sends tasks as fast as its batch accepts them. It therefore stores its whole list
// of tasks in advance, so that a retry can finish the batch if the client goes away. A task whose
// files the client couldn't send is called a draft.

// List describes all tasks of a batch, in the order in which the client adds them. The master
// stores it for retries, but doesn't interpret it.
type List struct {
	Count  int
	Lines  tasks.Content // a blob that lists the tasks
	Common tasks.Task    // the fields that all tasks share, which Lines omits
}

func (l *List) contents() []*tasks.Content { return append(contents(&l.Common), &l.Lines) }

// decodeList converts a stored list to a List. It returns nil if rec is nil or unreadable.
func decodeList(rec *record.List) *List {
	if rec == nil {
		return nil
	}

	common, err := wire.DecodeTask(rec.Common)
	if err != nil {
		return nil
	}
	return &List{Count: rec.Count, Lines: *rec.Lines.Content(), Common: common}
}

// keptList is the stored List of a batch, with the blobs held for it. Master.mu guards it.
type keptList struct {
	record *record.List // nil if the batch has no list
	held   []*tasks.Content
}

// SetList stores the complete list of a batch's tasks. It does nothing if the batch has already
// received l.Count tasks. It returns ErrSealed if the batch has ended with fewer.
func (r *Run) SetList(l List) error {
	common, err := specOf(&l.Common)
	if err != nil {
		return err
	}

	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	b := r.batch
	switch {
	case b == nil || !r.durable || r.Options.Detached:
		return refusal.Error(r.id.Short() + " can't take a list, because it isn't a stored batch with a client")
	case l.Count <= int(r.count):
		return nil
	case r.hasEndedLocked():
		return tasks.ErrSealed
	case b.list.record != nil && b.list.record.Lines.Blob == l.Lines.Blob:
		return nil
	case b.list.record != nil:
		return refusal.Error(r.id.Short() + " already has a different list; hint: submit a new batch")
	}

	b.holdListLocked(&record.List{Count: l.Count, Lines: record.File{Blob: l.Lines.Blob, Size: l.Lines.Size}, Common: common})
	b.ledger.saveRun(r)
	return nil
}

// holdListLocked sets the list of b, and protects its blobs from removal. It does nothing if rec is
// nil.
func (b *Batch) holdListLocked(rec *record.List) {
	l := decodeList(rec)
	if l == nil {
		return
	}

	b.list.record = rec
	for _, c := range l.contents() {
		if !b.m.cfg.Contents.Gone(*c) {
			b.m.cfg.Contents.Hold(c)
			b.list.held = append(b.list.held, c)
		}
	}
}

// retainListLocked is called when b has ended. It keeps the list if some of its tasks were never
// added, and releases it otherwise.
func (b *Batch) retainListLocked() {
	if b.missingLocked() > 0 {
		b.stored.item.AddInputs(b.id, b.list.held...)
		return
	}

	if l := b.list.record; l != nil && l.Count == int(b.count) { // the client may have gone away before calling Seal
		b.allRead = b.interrupted
	}

	for _, c := range b.list.held {
		if c.Blob == b.list.record.Lines.Blob {
			b.m.cfg.Contents.Discard(c)
		} else {
			b.m.cfg.Contents.Release(c)
		}
	}
	b.list = keptList{}
}

// missingLocked returns how many tasks in the list of b haven't been added to the batch.
func (b *Batch) missingLocked() int {
	if b.list.record == nil {
		return 0
	}
	return max(0, b.list.record.Count-int(b.count))
}

// unfinishedList returns the list of j if its client went away before adding all tasks, and no
// retry has added the rest. Otherwise it returns nil.
func (j *Job) unfinishedList() *List {
	first := j.First()

	first.m.mu.Lock()
	rec := first.batch.list.record
	isFinal := first.sealed && j.view.Size() == int(first.count)
	first.m.mu.Unlock()

	l := decodeList(rec)
	if l == nil || !isFinal || l.Count <= j.view.Size() || first.m.cfg.Contents.Gone(l.Lines) {
		return nil
	}
	return l
}

// failDraft fails a task whose files were never uploaded.
func (t *task) failDraft() {
	t.run.allocExtraLocked() // the run only checks its halt condition if it has extra
	t.end(tasks.StateFailed, &tasks.Outcome{Code: tasks.BadInput, Text: cmp.Or(t.extra.draft.Reason, "its files weren't uploaded")})
}
