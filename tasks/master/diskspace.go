package master

import (
	"cmp"
	"errors"
	"fmt"
	"math"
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
	m     *Master       // constant
	token chan struct{} // has a token while space is freed
	count atomic.Uint64 // how often space was freed

	// guarded by Master.mu
	removedAt   time.Time // when ended tasks were last removed
	watching    bool      // check runs or will run
	pendingEnds []*task   // tasks whose ends were not yet written at the last check
}

// MakeRoom frees space for n bytes of files: first it removes unneeded contents, then the oldest ended tasks. It removes
// no task if the files do not fit even then. It reports whether it freed any space.
func (m *Master) MakeRoom(n int64) bool { return m.room.free(demand{fileBytes: n}) }

// free is MakeRoom for any demand.
func (rm *room) free(d demand) bool {
	m := rm.m
	before := rm.count.Load()
	rm.token <- struct{}{}
	defer func() { <-rm.token }()
	m.mu.Lock()
	if rm.count.Load() != before || m.closed { // another call freed space meanwhile, which may be enough for both
		defer m.mu.Unlock()
		return !m.closed
	}
	m.mu.Unlock()

	s := rm.shortage(d)
	made := m.cfg.Contents.Reclaim(min(max(s.Bytes, minRoom), maxReclaim)) > 0
	if !made {
		m.mu.Lock()
		made = rm.removeForLocked(s, d.endBytes > 0)
		m.mu.Unlock()
	}
	if made {
		rm.count.Add(1)
	}
	m.cfg.Contents.Settle()
	return made
}

// storeLocked stores records that the journal may refuse. If it is full, ended tasks are removed to make
// room. It releases the lock until the records are stored or refused.
func (rm *room) storeLocked(rs ...journal.Record) error {
	m := rm.m
	stored := m.tryRecords(rs) // called under the lock, so that later records are written after these
	m.mu.Unlock()
	defer m.mu.Lock()
	err := <-stored
	for errors.Is(err, journal.ErrFull) && rm.free(demand{records: rs, cause: err}) {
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

// watchLocked checks after a while that the journal can write the ends of tasks.
func (rm *room) watchLocked() {
	if !rm.watching {
		rm.watching = true
		rm.m.after(roomWatchInterval, func() { rm.m.wg.Go(rm.check) })
	}
}

// check frees space if the journal refuses records. It also does so if the ends of some tasks
// were already pending at the last check, and the journal has still not written them.
func (rm *room) check() {
	m := rm.m
	pending := rm.unwrittenEnds()
	probe := demand{records: []journal.Record{{Kind: record.KindFetched}}} // a record that changes nothing
	var err error
	select {
	case err = <-m.tryRecords(probe.records):
	case <-m.ctx.Done():
		return
	}
	m.mu.Lock()
	stuck := stillEndingLocked(rm.pendingEnds)
	for _, t := range stuck {
		probe.endBytes = max(probe.endBytes, minRoom, int64(t.run.blocks)*blockBytes)
	}
	m.mu.Unlock()
	probe.cause = err
	full := errors.Is(err, journal.ErrFull) || len(stuck) > 0
	made := full && rm.free(probe)
	m.mu.Lock()
	defer m.mu.Unlock()
	if full && !made {
		for _, t := range stillEndingLocked(stuck) {
			t.noticeNoRoom(cmp.Or(err, journal.ErrFull))
		}
	}
	rm.pendingEnds = stillEndingLocked(pending)
	rm.watching = false
	if full || len(rm.pendingEnds) > 0 {
		rm.watchLocked()
	}
}

// stillEndingLocked returns the tasks in ts whose ends are not in the journal yet.
func stillEndingLocked(ts []*task) []*task {
	return slices.DeleteFunc(slices.Clone(ts), func(t *task) bool { return t.Step != schedule.Ending })
}

// unwrittenEnds returns tasks whose ends are being written. It checks at most auditTasks tasks.
func (rm *room) unwrittenEnds() (ts []*task) {
	m := rm.m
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

// hostName returns the name of the master's host for messages about its disk.
func (m *Master) hostName() string { return cmp.Or(m.cfg.Name, "the agent") }

// shortage returns what must be freed for a demand.
func (rm *room) shortage(d demand) journal.Shortage {
	j, measured := rm.m.cfg.Journal.(measuredJournal)
	if !measured {
		return journal.Shortage{Bytes: d.bytes()}
	}

	s := j.Shortage(d.records, d.fileBytes)
	writeFailed := d.fileBytes > 0 || journal.NoSpace(d.cause)
	switch {
	case d.endBytes > 0:
		// Removals of records would wait behind the ends, so only files help.
		isOnlySlow := !writeFailed && s.Bytes <= s.Reserved
		s.Exempt = s.Exempt || isOnlySlow
		s.Bytes = d.endBytes
		s.MinValueBytes = math.MaxInt32
	case d.hasRun && s.Bytes > s.Reserved:
		s.Bytes -= s.Reserved
	case s.Bytes == 0 && !writeFailed: // the journal has not noticed yet that there is room again
		s.Exempt = true
	case d.hasRun, s.Bytes == 0: // the free space does not show the cause, such as a quota
		s.Bytes = d.bytes()
	}
	return s
}

// removeForLocked removes ended runs if that ends a shortage, and reports whether it did. With partial, it also
// removes them if they free less than is missing.
func (rm *room) removeForLocked(s journal.Shortage, partial bool) bool {
	m := rm.m
	awaitsSpace := time.Since(rm.removedAt) < s.Delay
	if s.Exempt || awaitsSpace {
		return false
	}
	removable := m.retention.removableBytes(s.MinValueBytes)
	if removable == 0 || removable < s.Bytes && !partial {
		return false
	}

	ids, freed := m.retention.evict(max(s.Bytes, minRoom, m.retention.bytes/8), s.MinValueBytes)
	rm.removedAt = time.Now()
	m.cfg.Logger.Printf("[WARN] tasks: removed ended jobs, because the disk is full: jobs=%d bytes=%d missing_bytes=%d ids=%s",
		len(ids), freed, s.Bytes, firstIDs(ids))
	return true
}
