package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
)

// A rejoinable batch outlasts a restart of its agent. Its attempts go on, and its other tasks wait for the client. The client
// reads the results that it lacks from the journal, and sends the tasks again that the journal lacks.

// rejoinTime is how long a restarted master waits for the client of a batch.
const rejoinTime = 10 * time.Second

// clientAbsence is the blocker of a restored batch.
type clientAbsence struct{ blocked sortedTasks }

func (c *clientAbsence) add(t *task)    { c.blocked.ReplaceOrInsert(t) }
func (c *clientAbsence) remove(t *task) { c.blocked.Delete(t) }

func (c *clientAbsence) reason(*task) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitAgent, Detail: "the agent restarted and is waiting for the job's command to reconnect"}
}

// BeginClose says that the agent is about to cut its clients off. That does not end their rejoinable batches.
func (m *Master) BeginClose() {
	m.mu.Lock()
	defer m.mu.Unlock()

	m.isClosing = true
}

// Rejoinable reports whether the batch outlasts a restart, see tasks.Options.
func (b *Batch) Rejoinable() bool { return b.Options.Rejoinable }

// outlastsClientLocked reports whether the end of the client's connection must not change b.
func (b *Batch) outlastsClientLocked() bool {
	return b.Options.Rejoinable && (b.m.isClosing || b.common.Options.Detached) && b.phase.IsOpen()
}

// awaitClientsLocked interrupts the restored batches whose clients are not back in time.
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

// endAbsenceLocked lets the tasks of b start.
func (b *Batch) endAbsenceLocked() {
	absence := b.absence
	b.absence = nil

	for absence != nil && absence.blocked.Len() > 0 {
		t, _ := absence.blocked.Min()
		t.requeue()
	}
}

// Rejoin gives a rejoinable batch back to its client, and returns how many tasks it has. These are the first that the client
// has added. The client has the results of the first had tasks. The follower has those of the others, and maybe some more.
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

	// The ends of the last tasks that the client has had may be lost.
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
	} else if r.Options.Detachable && !r.isDetachedLocked() { // the restart may have ended a hand-over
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
