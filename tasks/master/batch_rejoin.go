package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
)

// A rejoinable batch survives a restart of its agent. Its running attempts continue, and its other
// tasks wait for the client to reconnect. The client then reads the results that it missed from the
// journal, and resends the tasks that weren't stored.

// rejoinTime is how long a restarted master waits for the client of a batch.
const rejoinTime = 10 * time.Second

// clientAbsence blocks the tasks of a restored batch until its client reconnects.
type clientAbsence struct{ blocked sortedTasks }

func (c *clientAbsence) add(t *task)    { c.blocked.ReplaceOrInsert(t) }
func (c *clientAbsence) remove(t *task) { c.blocked.Delete(t) }

func (c *clientAbsence) reason(*task) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitAgent, Detail: "the agent restarted and is waiting for the job's command to reconnect"}
}

// BeginClose announces that the agent is about to disconnect its clients. From then on, losing a
// client doesn't end a rejoinable batch.
func (m *Master) BeginClose() {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.isClosing = true
}

// Rejoinable reports whether the batch survives a restart of the agent, see
// tasks.Options.Rejoinable.
func (b *Batch) Rejoinable() bool { return b.Options.Rejoinable }

// outlastsClientLocked reports whether b must continue unchanged when its client disconnects.
func (b *Batch) outlastsClientLocked() bool {
	return b.Options.Rejoinable && (b.m.isClosing || b.common.Options.Detached) && b.phase.IsOpen()
}

// awaitClientsLocked starts timers that interrupt the restored batches whose clients don't
// reconnect within rejoinTime.
func (m *Master) awaitClientsLocked() {
	for _, r := range m.runs {
		if b := r.batch; b != nil && b.absence != nil {
			m.after(rejoinTime, b.giveUpClientLocked)
		}
	}
}

func (b *Batch) giveUpClientLocked() {
	if b.absence == nil || b.hasEndedLocked() {
		return
	}

	b.interrupted = true
	b.allRead = b.sealed
	b.cancelLocked(tasks.StopCancel)
}

// endAbsenceLocked unblocks the tasks that were waiting for the client of b to reconnect.
func (b *Batch) endAbsenceLocked() {
	absence := b.absence
	b.absence = nil

	for absence != nil && absence.blocked.Len() > 0 {
		t, _ := absence.blocked.Min()
		t.requeue()
	}
}

// Rejoin reconnects a client to its rejoinable batch. had is the number of leading tasks whose
// results the client already has. The returned follower delivers the results of all other tasks,
// and may repeat some that the client has.
//
// count is the number of tasks in the batch. They are the first count tasks that the client added.
func (r *Run) Rejoin(had int) (_ *Batch, _ *Follower, count int, _ error) {
	m, b := r.m, r.batch
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	switch {
	case m.closed:
		return nil, nil, 0, ErrClosed
	case b == nil || !r.Options.Rejoinable:
		return nil, nil, 0, refusal.Error(r.id.Short() + " is not a rejoinable batch; hint: follow its events instead")
	case b.handover.consumer != nil:
		return nil, nil, 0, refusal.Error(r.id.Short() + " still has its client; hint: follow its events instead")
	}

	// The restart may have lost the last results that the client received, so don't skip past the
	// first open task.
	ts := r.tasksLocked()
	firstOpen := slices.MinFunc(append(openIDs(ts), m.ids.Next()), tasks.ID.Compare)
	f := r.followLocked(ts, true, true)

	skipped := 0
	for len(f.past.blocks) > 0 && r.set.unloaded() == 0 && !b.stored.stopped {
		block := f.past.blocks[0]
		if skipped+block.Len > had || block.Compare(firstOpen) >= 0 {
			break
		}
		skipped += block.Len
		f.past.blocks = f.past.blocks[1:]
	}
	f.left -= skipped

	if r.isDetachedLocked() {
		f.noticeDetachLocked(DetachDone)
	} else {
		b.handover = handover{consumer: f, taken: skipped}
	}
	if b.handsOver > 0 {
		f.noticeDetachLocked(DetachBegun)
	} else if r.Options.Detachable && !r.isDetachedLocked() { // the restart may have aborted a detach
		f.noticeDetachLocked(DetachOff)
	}

	b.endAbsenceLocked()
	return b, f, int(r.count), nil
}

func openIDs(ts []*task) (ids []tasks.ID) {
	for _, t := range ts {
		if t.phase != life.Ended {
			ids = append(ids, t.ID)
		}
	}
	return ids
}
