package master

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/programs"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/wire"
)

// DetachStep tells the client of a job how far a request to detach the job (tasks.Change.Detach)
// has progressed.
type DetachStep string

const (
	DetachBegun DetachStep = "begun" // the client must add the rest of its tasks, and seal the batch
	DetachDone  DetachStep = "done"  // the client only watches from now on
	DetachOff   DetachStep = "off"   // no detach is in progress, so the job still needs its client
)

// maxUnlistedHandOver is how many more tasks a client may add while its batch is being detached, if
// it hasn't stored a List. Without a limit, the inputs could be endless.
const maxUnlistedHandOver = 100_000

// text returns the notice that describes step s for the job with the given id.
func (s DetachStep) text(id string) string {
	switch s {
	case DetachBegun:
		return "job " + id + " will be detached once this command has sent its remaining inputs"
	case DetachDone:
		return "job " + id + " is now detached, so it outlives this command; hint: follow it later with: scagent attach " + id
	}
	return "job " + id + " wasn't detached, so it still stops when this command does"
}

func (f *Follower) noticeDetachLocked(step DetachStep) {
	f.notices = append(f.notices, notice{text: step.text(f.run.id.Short()), detach: step})
	f.changed.ring()
}

// isDetachedLocked reports whether r runs without a client, either because it was submitted that
// way or because it was detached later.
func (r *Run) isDetachedLocked() bool { return r.Options.Detached || r.changeLocked().Detached }

// WasDetached reports whether r was detached by a Change after its submission.
func (r *Run) WasDetached() bool {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	return r.changeLocked().Detached
}

// prepareDetach waits until everything that r needs to run without its client is on disk.
func (r *Run) prepareDetach(ctx context.Context) error {
	inputs, err := r.awaitLastTask(ctx)
	if err != nil {
		return err
	}

	for _, c := range inputs {
		defer r.m.cfg.Contents.Release(c)
	}

	if err := r.m.syncAll(inputs); err != nil {
		return notStored{err}
	}
	return nil
}

// awaitLastTask asks the client of a batch to add its remaining tasks, and waits until the batch is
// sealed. It returns the inputs that may not be on disk yet, which the caller must release.
func (r *Run) awaitLastTask(ctx context.Context) ([]*tasks.Content, error) {
	m, b := r.m, r.batch
	m.mu.Lock()
	defer m.mu.Unlock()

	if why := r.needOfClientLocked(); why != "" {
		return nil, refusal.Error(fmt.Sprintf("can't detach %s: %s; hint: let it finish, or submit it again with -detach", r.id.Short(), why))
	}
	if b == nil || r.hasEndedLocked() || r.isDetachedLocked() {
		return nil, nil
	}

	b.handsOver++
	defer b.endHandOverLocked()
	b.pacesLimit = true
	b.handover.hasRoom.ring()
	if f := b.handover.consumer; f != nil && !b.sealed {
		f.noticeDetachLocked(DetachBegun)
	}

	for before := b.count; !b.sealed; {
		if b.list.record == nil && b.count-before >= maxUnlistedHandOver {
			return nil, refusal.Error(fmt.Sprintf("can't detach %s: its inputs are streamed, and more than %d remain; hint: submit them from a file",
				r.id.Short(), maxUnlistedHandOver))
		}
		if err := m.waitLocked(ctx, &b.taskEnded); err != nil {
			return nil, err
		}
	}
	if b.interrupted {
		return nil, refusal.Error(fmt.Sprintf("%s was stopped before it received all its inputs; hint: see what ran with: scagent status %[1]s", r.id.Short()))
	}

	inputs := map[string]*tasks.Content{}
	for _, t := range r.tasksLocked() {
		for _, c := range cmp.Or(t.extra, &taskExtra{}).contents {
			inputs[c.Blob] = c
		}
	}

	// Hold the inputs, because a task may end and release them during the sync.
	held := slices.Collect(maps.Values(inputs))
	for _, c := range held {
		m.cfg.Contents.Hold(c)
	}
	return held, nil
}

// endHandOverLocked is called when a Change stops waiting for the remaining tasks. If the batch
// still isn't sealed and no other Change is waiting, it tells the client that the detach is off.
func (b *Batch) endHandOverLocked() {
	b.handsOver--
	if f := b.handover.consumer; f != nil && b.handsOver == 0 && !b.sealed {
		f.noticeDetachLocked(DetachOff)
	}
}

// needOfClientLocked returns why r cannot run without its client, or "".
func (r *Run) needOfClientLocked() string {
	switch o := r.Options; {
	case r.hasEndedLocked():
		return ""
	case !r.durable:
		return "it isn't stored (for example, because it uses -pipe or its agent has no state directory)"
	case r.batch != nil && !o.Detached && !(o.Rejoinable && o.Detachable):
		return "it depends on the program or the older scagent that submitted it"
	}

	for _, t := range r.tasks {
		switch what, _ := wire.DecodeTask(t.Spec); { // an ended task has no spec
		case what.Terminal != nil:
			return "it uses the terminal of the command that submitted it"
		case what.StdinStream != "", r.m.cfg.HasBeenRead != nil && r.m.cfg.HasBeenRead(programs.OfferedInput(&what)):
			return "it reads standard input from the command that submitted it"
		}
	}
	return ""
}

// detachedRecordsLocked returns the records that let a restart treat r as detached. A single submission needs none.
func (r *Run) detachedRecordsLocked() []journal.Record {
	b := r.batch
	if b == nil || r.isDetachedLocked() {
		return nil
	}
	b.flushLocked()

	followed := b.common.Options
	defer func() { b.common.Options = followed }()

	b.common.Options.Detached = true
	return []journal.Record{b.runRecordLocked()}
}

// detachLocked makes r independent of its client. It is called once the change is in the journal.
func (r *Run) detachLocked() {
	if b := r.batch; b != nil && !r.Options.Detached {
		b.flushLocked()
		b.common.Options.Detached = true
		b.form.detach()
		b.handover.consumer = nil
		b.stored.item.Unfetched = b.stored.item.HadFiles
		b.ledger.saveRun(r)
		b.endAbsenceLocked()
	}

	for _, x := range r.m.transcripts.kept[r.id] {
		x.isUnread = true
		r.m.saveTranscriptLocked(x)
	}

	for f := range r.followers {
		f.watches = r.transcribes()
		for t := range f.cursors {
			t.updateWindows()
		}
		if f.noticeTimer != nil {
			f.noticeDetachLocked(DetachDone)
		}
	}
}

func (r *Run) sendDetachLocked() {
	for _, t := range r.tasksLocked() {
		for a := range t.attempts {
			a.sendDetach()
		}
	}
}

// sendDetach tells the worker of a that the job was detached by a Change, if it was. A disconnected
// worker is told when it reconnects.
func (a *attempt) sendDetach() {
	l := a.worker().link
	if l == nil || !a.t.run.changeLocked().Detached || a.t.hasEnded() {
		return
	}

	lease := a.t.offeredLease()
	a.leased = a.leased || lease > 0
	l.SendDetach(a.key(), lease)
}
