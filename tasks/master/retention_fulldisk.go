package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

const (
	// journalRetryTime is how long a journal may take to notice free space.
	journalRetryTime = 1500 * time.Millisecond
	// roomInterval is the time between attempts to store files while the disk is full.
	roomInterval = 5 * time.Second
	// roomWatchInterval is the time between checks that the journal can still write task results.
	roomWatchInterval = time.Second
)

// room frees disk space by removing ended tasks.
type room struct {
	m     *Master       // constant
	token chan struct{} // a semaphore, held while space is being freed
	count atomic.Uint64 // how often space was freed

	// guarded by Master.mu
	removedAt      time.Time     // when ended tasks were last removed
	watching       bool          // check runs or will run
	refusal        error         // the journal's error at the last check, if no space could be freed
	pendingEnds    []*task       // tasks whose results were still unwritten at the last check
	stuckRuns      map[*Run]bool // the runs of those tasks, if no space could be freed
	waitingFetches int
	warnedAt       time.Time // when warnOfUnfetchedLocked last logged a warning
}

// hasWaitersLocked reports whether records or files are waiting for disk space.
func (rm *room) hasWaitersLocked() bool {
	return rm.refusal != nil || len(rm.stuckRuns) > 0 || rm.waitingFetches > 0
}

// MakeRoom frees space for n bytes of files: first in the caches, and then by package rules.
// It reports whether it freed any space.
func (m *Master) MakeRoom(n int64) bool { return m.room.free(demand{fileBytes: n, isUpperBound: true}) }

// free tries to free disk space for d, first in the caches and then by removing ended jobs. It
// reports whether it freed any.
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
	bytes := min(max(s.Bytes, rules.Step), rules.Reserve)
	made := m.cfg.Contents.Reclaim(bytes) > 0
	if !made {
		m.mu.Lock()
		made = rm.removeForLocked(d, s)
		m.mu.Unlock()
	}
	if c, ok := m.cfg.Contents.(protectingContents); ok && !made {
		made = c.ReclaimProtected(bytes) > 0
	}

	if made {
		rm.count.Add(1)
	}
	m.cfg.Contents.Settle()
	return made
}

// protectingContents is implemented by a Contents that shares its disk with a worker.
type protectingContents interface {
	// ReclaimProtected is like Reclaim, but removes the changes that failed tasks have left there.
	ReclaimProtected(n int64) int64
}

// storeLocked starts writing records that the journal may refuse. Records that are written later
// follow them. The returned pause lasts until they are stored or refused, even if its context ends.
func (rm *room) storeLocked(rs ...journal.Record) *pause {
	stored := rm.m.tryWrite(rs)
	return &pause{wait: func(context.Context) error {
		if err := rm.insist(rs, <-stored); err != nil {
			return notKept{err}
		}
		return nil
	}}
}

// notKept is the error for records that the journal has refused.
type notKept struct{ cause error }

func (e notKept) Error() string   { return tasks.ErrNotKept.Error() + ": " + e.cause.Error() }
func (e notKept) Unwrap() []error { return []error{tasks.ErrNotKept, e.cause} }

// insist retries writing rs while the journal is full, and frees space before each try. err is the
// result of the previous try.
func (rm *room) insist(rs []journal.Record, err error) error {
	for errors.Is(err, journal.ErrFull) {
		d := demand{records: rs, cause: err}
		made := rm.free(d)
		if !made && rm.shortage(d).Bytes == 0 { // the journal has not noticed an earlier removal yet
			return rm.storeAgain(rs)
		}
		if !made {
			break
		}
		err = rm.storeAgain(rs)
	}
	return err
}

// storeAgain retries writing rs until the journal notices the freed space, or journalRetryTime has
// passed.
func (rm *room) storeAgain(rs []journal.Record) error {
	begin := time.Now()
	for {
		err := <-rm.m.tryWrite(rs)
		if !errors.Is(err, journal.ErrFull) || time.Since(begin) >= journalRetryTime {
			return err
		}
		time.Sleep(journalRetryTime / 15)
	}
}

// watchLocked schedules a check that the journal can still write task results, unless one is
// already scheduled.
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

	// The probe is a record that changes nothing.
	probe := demand{records: []journal.Record{{Kind: record.KindFetched}}}
	var err error
	select {
	case err = <-m.tryWrite(probe.records):
	case <-m.ctx.Done():
		return
	}

	m.mu.Lock()
	stuck := stillEndingLocked(rm.pendingEnds)
	for _, t := range stuck {
		probe.endBytes = max(probe.endBytes, rules.Step, int64(t.run.blocks)*blockBytes)
	}
	m.mu.Unlock()

	probe.cause = err
	full := errors.Is(err, journal.ErrFull) || len(stuck) > 0
	isOnlySlow := full && err == nil && rm.shortage(probe).Exempt
	made := false
	if full {
		made = rm.free(probe)
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	rm.stuckRuns = map[*Run]bool{}
	if full && !made && !isOnlySlow {
		for _, t := range stillEndingLocked(stuck) {
			rm.stuckRuns[t.run] = true
			t.noticeNoRoom(cmp.Or(err, journal.ErrFull))
		}
	}

	rm.refusal = nil
	if errors.Is(err, journal.ErrFull) && !made {
		rm.refusal = err
		rm.noticeUnrecordedLocked()
	}

	rm.pendingEnds = stillEndingLocked(pending)
	rm.watching = false
	if full || len(rm.pendingEnds) > 0 {
		rm.watchLocked()
	}
}

// noticeUnrecordedLocked tells followers that their attempts can't be sent, because the journal has
// no space to record them.
func (rm *room) noticeUnrecordedLocked() {
	for _, w := range rm.m.roster.workers {
		for t := range tasksOf(w.Tasks()) {
			if t.lacksRoomForAttempt() {
				t.run.noticeLocked("unrecorded", "waiting: "+t.waitText())
			}
		}
	}
}

func (t *task) lacksRoomForAttempt() bool {
	return t.run.m.room.refusal != nil && (t.Step == schedule.Recording || t.Step == schedule.Granting)
}

// stillEndingLocked returns the tasks in ts whose ends are not in the journal yet.
func stillEndingLocked(ts []*task) []*task {
	return slices.DeleteFunc(slices.Clone(ts), func(t *task) bool { return t.state().Final() })
}

// unwrittenEnds returns tasks whose ends are being written. It checks at most auditTasks tasks.
func (rm *room) unwrittenEnds() (ts []*task) {
	m := rm.m
	m.mu.Lock()
	defer m.mu.Unlock()

	checked := 0
	for _, t := range m.tasks {
		checked++
		if checked > auditTasks {
			break
		}
		if t.phase == life.Ending {
			ts = append(ts, t)
		}
	}
	return ts
}

// noticeNoRoom tells followers that t cannot end until there is space.
func (t *task) noticeNoRoom(cause error) {
	t.run.noticeLocked("room", fmt.Sprintf("waiting: the task has finished, but the agent's disk is too full for its results: %v", cause))
}

// hostName returns the name of the master's host for messages about its disk.
func (m *Master) hostName() string { return cmp.Or(m.cfg.Name, "the agent") }
