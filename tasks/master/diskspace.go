package master

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

const (
	// minRoom is the least space that is freed at a time, so that not every task has to free some.
	minRoom = 1 << 20
	// maxReclaim is how much of the unneeded contents is removed at a time.
	maxReclaim = 16 << 20
	// journalRetryTime is how long a journal may take to notice free space.
	journalRetryTime = 1500 * time.Millisecond
	// roomInterval is the time between attempts to store files while the disk is full.
	roomInterval = 5 * time.Second
	// roomWatchInterval is the time between checks whether ends of tasks cannot be written.
	roomWatchInterval = time.Second
)

// room frees disk space by removing ended tasks.
type room struct {
	token       chan struct{} // has a token while space is freed
	count       atomic.Uint64 // how often space was freed
	removedAt   time.Time     // when ended tasks were last removed; guarded by Master.mu
	watching    bool          // checkRoom runs or will run; guarded by Master.mu
	pendingEnds []*task       // tasks whose ends were not yet written at the last check; guarded by Master.mu
}

// MakeRoom frees space for n bytes of files: first it removes unneeded contents, then the oldest ended tasks. It removes
// no task if the files do not fit even then. It reports whether it freed any space.
func (m *Master) MakeRoom(n int64) bool { return m.makeRoom(demand{fileBytes: n}) }

// makeRoom is MakeRoom for any demand.
func (m *Master) makeRoom(d demand) bool {
	before := m.room.count.Load()
	m.room.token <- struct{}{}
	defer func() { <-m.room.token }()
	m.mu.Lock()
	if m.room.count.Load() != before || m.closed { // another call freed space meanwhile, which may be enough for both
		defer m.mu.Unlock()
		return !m.closed
	}
	m.mu.Unlock()

	s := m.shortage(d)
	made := m.cfg.Contents.Reclaim(min(max(s.Bytes, minRoom), maxReclaim)) > 0
	if !made {
		m.mu.Lock()
		made = m.removeForLocked(s, d.endBytes > 0)
		m.mu.Unlock()
	}
	if made {
		m.room.count.Add(1)
	}
	m.cfg.Contents.Settle()
	return made
}

// tryLocked stores records that the journal may refuse. If it is full, ended tasks are removed to make
// room. It releases the lock until the records are stored or refused.
func (m *Master) tryLocked(rs ...journal.Record) error {
	stored := m.tryRecords(rs) // called under the lock, so that later records are written after these
	m.mu.Unlock()
	defer m.mu.Lock()
	err := <-stored
	for errors.Is(err, journal.ErrFull) && m.makeRoom(demand{records: rs, cause: err}) {
		for begin := time.Now(); ; time.Sleep(journalRetryTime / 15) {
			if err = <-m.tryRecords(rs); !errors.Is(err, journal.ErrFull) || time.Since(begin) >= journalRetryTime {
				break
			}
		}
	}
	return err
}

// tryRecords has the journal store or refuse records.
func (m *Master) tryRecords(rs []journal.Record) <-chan error {
	stored := make(chan error, 1)
	m.cfg.Journal.Try(func(err error) { stored <- err }, rs...)
	return stored
}

// watchRoomLocked checks after a while that the journal can write the ends of tasks.
func (m *Master) watchRoomLocked() {
	if !m.room.watching {
		m.room.watching = true
		m.after(roomWatchInterval, func() { m.wg.Go(m.checkRoom) })
	}
}

// checkRoom frees space if the journal refuses records. It also does so if the ends of some tasks
// were already pending at the last check, and the journal has still not written them.
func (m *Master) checkRoom() {
	pending := m.pendingEnds()
	probe := demand{records: []journal.Record{{Kind: record.KindFetched}}} // a record that changes nothing
	var err error
	select {
	case err = <-m.tryRecords(probe.records):
	case <-m.ctx.Done():
		return
	}
	m.mu.Lock()
	stuck := stillEnding(m.room.pendingEnds)
	for _, t := range stuck {
		probe.endBytes = max(probe.endBytes, minRoom, int64(t.run.blocks)*blockBytes)
	}
	m.mu.Unlock()
	probe.cause = err
	full := errors.Is(err, journal.ErrFull) || len(stuck) > 0
	made := full && m.makeRoom(probe)
	m.mu.Lock()
	defer m.mu.Unlock()
	if full && !made {
		for _, t := range stillEnding(stuck) {
			t.noticeNoRoom(cmp.Or(err, journal.ErrFull))
		}
	}
	m.room.pendingEnds = stillEnding(pending)
	m.room.watching = false
	if full || len(m.room.pendingEnds) > 0 {
		m.watchRoomLocked()
	}
}

// stillEnding returns the tasks in ts whose ends are not in the journal yet.
func stillEnding(ts []*task) []*task {
	return slices.DeleteFunc(slices.Clone(ts), func(t *task) bool { return t.Step != schedule.Ending })
}

// pendingEnds returns tasks whose ends are being written. It checks at most auditTasks tasks.
func (m *Master) pendingEnds() (ts []*task) {
	m.mu.Lock()
	defer m.mu.Unlock()
	looked := 0
	for _, t := range m.tasks {
		looked++
		if looked > auditTasks {
			break
		}
		if t.Step == schedule.Ending && t.endRecorded {
			ts = append(ts, t)
		}
	}
	return ts
}

// noticeNoRoom tells followers that t cannot end until there is space.
func (t *task) noticeNoRoom(cause error) {
	t.run.noticeLocked("room", fmt.Sprintf("waiting: the task has run, and the disk of the agent has no room for what it made: %v", cause))
}

// isFull reports whether err says that the disk has no room for a file.
func (m *Master) isFull(err error) bool {
	return err != nil && m.cfg.Contents.Full(err)
}

// hostName returns the name of the master's host for messages about its disk.
func (m *Master) hostName() string { return cmp.Or(m.cfg.Name, "the agent") }
