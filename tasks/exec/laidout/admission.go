package laidout

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
)

// On a host with many slots, all the tasks of a job ask for a copy of their files at the same
// moment. Admission makes each of them wait until it can reuse an idle directory, or until the disk
// has space for a new one and only a few others are being filled.

const (
	// minPacedWeight is the size of the smallest copy that has to wait for its turn to be filled.
	// Smaller copies take only a few milliseconds.
	minPacedWeight = 2 << 20

	// maxTurnTime is how long a fill keeps its turn. It keeps a fill that hangs, for example while
	// downloading an input, from blocking others.
	maxTurnTime = 30 * time.Second

	// shortTaskPause slows down copying for tasks that take less time than making a copy, since
	// they gain little from more copies than there are processors. Further copies for them are made
	// one at a time, each after a pause of shortTaskPause times the duration of a fill.
	shortTaskPause = 4

	// reviewInterval is how often waiting attempts are checked when nothing else prompts a check,
	// because other programs free disk space too.
	reviewInterval = 200 * time.Millisecond
)

// The reasons for waiting, as in "n2 is waiting for disk space for the task's files".
const (
	waitsForSpace = "is waiting for disk space for the task's files"
	waitsForTurn  = "is waiting for a free copy of the task's files"
)

// maxFills returns how many large directories are filled at once.
func maxFills() int { return min(max(2, runtime.NumCPU()/8), 8) }

// Request describes the directory that an attempt needs.
type Request struct {
	Job   Job
	Plan  *Plan // nil if the attempt writes its inputs into a directory of its own
	Bytes int64 // size of the inputs; used only if Plan is nil

	// Attempt is the attempt that needs the directory. The cache doesn't use it after Admit has
	// returned.
	Attempt *tasks.Attempt

	// These fields choose what happens if the disk lacks space. By default, the attempt waits and
	// keeps its slots.
	MayPostpone bool // give up the slots through Attempt.Postpone; Admit later returns ErrPostponed
	IsOptional  bool // don't wait; Admit returns ErrNoSpace
}

// Pass is an attempt's permission, granted by Admit, to fill a directory.
type Pass struct {
	// Dir is an idle directory of the same job or with similar inputs, with the entries that differ
	// already removed, or else a new directory. It is nil if the request had no Plan.
	Dir *Dir

	gate  *gate
	job   Job
	owner attemptID
	bytes int64 // the size of the directory
	order int   // requests are numbered as they arrive

	// guarded by gate.mu
	reserved int64     // bytes that are still to be written
	turn     time.Time // when its turn to fill began, or zero if it didn't need a turn
	filledAt time.Time
}

type attemptID struct {
	task tasks.ID
	n    uint32
}

// gate decides when attempts get their directories. It tracks the attempts that are waiting for a
// directory and the ones that are using one. Lock gate.mu before Cache.mu.
type gate struct {
	cache    *Cache
	maxFills int

	mu       sync.Mutex
	waiting  []*waiter // the oldest first
	filling  []*Pass
	users    map[attemptID]*user // the running attempts
	jobs     map[Job]*jobCopies
	arrivals int         // number of requests so far, for Pass.order
	movedAt  time.Time   // when the queue last made progress (noteMoveLocked)
	timer    *time.Timer // reviews the waiting attempts; nil if there are none

	obsolete []*originals // no longer needed; unlock removes them
}

// user is a running attempt that has one or more passes.
type user struct {
	passes int
	newest *Pass
}

// unlock releases the gate's lock, and then removes the files that no job needs any more.
func (g *gate) unlock() {
	obsolete := g.obsolete
	g.obsolete = nil
	g.mu.Unlock()

	for _, o := range obsolete {
		o.remove()
	}
}

// jobCopies describes the copies for the tasks of one job. It exists while any of them waits or runs.
type jobCopies struct {
	requests int // requests that are waiting or have a pass
	running  int

	fillTime time.Duration // how long the last paced fill took
	filledAt time.Time
	useTime  time.Duration // how long the last finished task ran, or 0 if none has finished

	originals *originals // nil until the first use
}

// waiter is a request that was not admitted yet.
type waiter struct {
	Request
	pass     *Pass
	admitted chan struct{} // also closed when a postponed attempt is called back

	sharedWeight func() int64 // Plan.sharedWeight, computed once

	// guarded by gate.mu
	reason   string
	lookedAt time.Time // when it last searched for a similar idle directory
	last     usage     // the previous use of pass.Dir, if that was an idle directory
	evicted  []*Dir    // idle directories that the attempt removes to make space

	timesPassed int       // how many later attempts were admitted while it waited for space
	isPostponed bool      // its attempt has given up its slots, and must call Admit again
	calledAt    time.Time // when the postponed attempt was told to call Admit again, or zero
}

func (r *Request) weight() int64 {
	if r.Plan != nil {
		return r.Plan.weight
	}
	return r.Bytes
}

// isPaced reports whether w must wait for a turn to fill a new directory. That is the case if it
// shares at least minPacedWeight of files with other tasks, since those are copied locally.
// Downloads must not wait for each other.
func (w *waiter) isPaced() bool { return w.Plan != nil && w.sharedWeight() >= minPacedWeight }

func (g *gate) review() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reviewLocked()
}

// reviewLocked admits the waiting attempts that can have a directory, the oldest first.
func (g *gate) reviewLocked() {
	var room space
	var lackingSpace []*waiter
	isMeasured, isHeldBack := false, false
	awaitsTurn := map[Job]bool{}

	for _, w := range slices.Clone(g.waiting) {
		if !w.calledAt.IsZero() {
			isHeldBack = isHeldBack || time.Since(w.calledAt) < maxReturnTime
			continue
		}
		if !isMeasured {
			room = g.measureLocked()
			isMeasured = true
		}

		switch {
		case w.Attempt.Slots == 0:
			g.claimIdleLocked(w, 0)
			w.reason = ""
		case isHeldBack:
			w.reason = waitsForSpace
		case awaitsTurn[w.Job]:
			w.reason = waitsForTurn
		default:
			w.reason = g.obstacleLocked(w, room)
		}

		switch {
		case w.reason == waitsForTurn:
			awaitsTurn[w.Job] = true
		case w.reason == waitsForSpace:
			lackingSpace = append(lackingSpace, w)
			isHeldBack = isHeldBack || g.isStarvingLocked(w, room)
		case w.isPostponed:
			w.calledAt = time.Now()
			close(w.admitted)
			isHeldBack = true
		default:
			for _, older := range lackingSpace {
				older.timesPassed++
			}
			g.admitLocked(w, room)
			isMeasured = false
		}
	}

	switch {
	case len(g.waiting) > 0 && g.timer == nil:
		g.timer = time.AfterFunc(reviewInterval, g.review)
	case len(g.waiting) > 0:
		g.timer.Reset(reviewInterval)
	case g.timer != nil:
		g.timer.Stop()
		g.timer = nil
	}
}

// obstacleLocked returns why w must wait, or "". It gives w an idle directory if there is one.
func (g *gate) obstacleLocked(w *waiter, room space) string {
	isAlone := !g.hasOtherUserLocked(w)

	if !isAlone && !room.fits(w.weight()) {
		// A directory that has nearly all of its files needs no more space.
		if !w.isPostponed && g.claimIdleLocked(w, w.weight()-minPacedWeight) {
			return ""
		}
		return waitsForSpace
	}

	if w.isPostponed || g.claimIdleLocked(w, 0) || isAlone {
		return ""
	}
	if w.isPaced() && !g.hasTurnLocked(w.Job) {
		return waitsForTurn
	}
	return ""
}

// claimIdleLocked gives w an idle directory that contains at least minBytes, and reports whether there was one.
func (g *gate) claimIdleLocked(w *waiter, minBytes int64) bool {
	if w.Plan == nil {
		return false
	}

	since := w.lookedAt
	if minBytes <= 0 { // a directory that is too small now may do when there is more space
		w.lookedAt = time.Now()
	}
	w.pass.Dir, w.last = g.cache.claimIdle(w.Job, w.Plan, since, minBytes)
	return w.pass.Dir != nil
}

// hasOtherUserLocked reports whether another running attempt will eventually give up a directory.
// Attempts that are themselves waiting at the gate don't count.
func (g *gate) hasOtherUserLocked(w *waiter) bool {
	for id := range g.users {
		if id != w.pass.owner && g.indexLocked(id) < 0 {
			return true
		}
	}
	return false
}

// indexLocked returns the position of an attempt in g.waiting, or -1.
func (g *gate) indexLocked(id attemptID) int {
	return slices.IndexFunc(g.waiting, func(w *waiter) bool { return w.pass.owner == id })
}

// hasTurnLocked reports whether a job may start filling another large directory now.
func (g *gate) hasTurnLocked(job Job) bool {
	turns, ofJob := 0, 0
	for _, p := range g.filling {
		if !p.turn.IsZero() && time.Since(p.turn) < maxTurnTime {
			turns++
			if p.job == job {
				ofJob++
			}
		}
	}

	c := g.jobs[job]
	hasShortTasks := c.useTime > 0 && c.useTime < c.fillTime
	if hasShortTasks && c.running >= runtime.NumCPU() {
		return turns < g.maxFills && ofJob == 0 && time.Since(c.filledAt) >= shortTaskPause*c.fillTime
	}
	return turns < g.maxFills
}

func (g *gate) admitLocked(w *waiter, room space) {
	p := w.pass
	g.filling = append(g.filling, p)

	// An idle directory may have lost files since its last task. w.last is zero for a new one.
	p.reserved = max(0, w.weight()-w.last.weight)
	if p.Dir == nil || p.reserved >= minPacedWeight {
		w.evicted = g.cache.takeForSpace(room.shortfall(p.reserved)) // take them now, or the next attempt could claim them
	}

	switch {
	case p.Dir == nil && w.isPaced():
		p.turn = time.Now()
	case p.Dir != nil && w.weight()-w.sharedWeight() >= minPacedWeight:
		// The last task's inputs will be replaced by new ones, or the directory will be emptied if
		// the disk is short of space. Reserve the whole size, so that nobody else takes that space.
		p.reserved = w.weight()
	}

	g.noteMoveLocked(p)
	g.joinLocked(p.owner, p)
	g.jobs[p.job].running++

	i := slices.Index(g.waiting, w)
	g.waiting = slices.Delete(g.waiting, i, i+1)
	close(w.admitted)
}

func (g *gate) copiesLocked(job Job) *jobCopies {
	if g.jobs[job] == nil {
		g.jobs[job] = &jobCopies{}
	}
	return g.jobs[job]
}

// releaseLocked ends a request of a job. The caller must release the lock with g.unlock.
func (g *gate) releaseLocked(job Job) {
	c := g.jobs[job]
	c.requests--
	if c.requests == 0 {
		g.obsolete = append(g.obsolete, c.originals)
		delete(g.jobs, job)
	}
}

// Filled reports to the cache that the inputs have been written, or that no more will be. It may be
// called more than once, and on a nil Pass.
func (p *Pass) Filled() {
	if p == nil {
		return
	}

	g := p.gate
	g.mu.Lock()
	defer g.mu.Unlock()

	if p.filledAt.IsZero() {
		p.filledLocked()
		g.reviewLocked()
	}
}

func (p *Pass) filledLocked() {
	g := p.gate
	p.filledAt = time.Now()
	g.filling = slices.DeleteFunc(g.filling, func(o *Pass) bool { return o == p })

	if c := g.jobs[p.job]; !p.turn.IsZero() {
		c.fillTime = time.Since(p.turn)
		c.filledAt = p.filledAt
	}
}

// end is called when the attempt of p has ended, and its directory is idle or removed.
func (p *Pass) end() {
	g := p.gate
	g.mu.Lock()
	defer g.unlock()

	if p.filledAt.IsZero() {
		p.filledLocked()
	}

	g.noteMoveLocked(p)
	c := g.jobs[p.job]
	c.running--
	c.useTime = max(1, time.Since(p.filledAt))

	g.releaseLocked(p.job)
	g.leaveLocked(p.owner)
}

func (g *gate) joinLocked(id attemptID, p *Pass) {
	if g.users[id] == nil {
		g.users[id] = &user{}
	}
	g.users[id].passes++
	g.users[id].newest = p
}

func (g *gate) leaveLocked(id attemptID) {
	g.users[id].passes--
	if g.users[id].passes == 0 {
		delete(g.users, id)
	}

	if len(g.waiting) > 0 {
		g.reviewLocked()
	}
}

// UseAgain records that a later attempt is running in p's directory, as happens when an interpreter
// stays running between function calls. Other attempts then wait for that attempt to end, instead
// of being admitted to a full disk. p may be nil.
func (p *Pass) UseAgain(ctx context.Context, a *tasks.Attempt) {
	if p == nil {
		return
	}

	g, id := p.gate, attemptID{a.ID, a.N}
	g.mu.Lock()
	g.joinLocked(id, p)
	g.mu.Unlock()

	budget.ReleaseAtEnd(ctx, func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.leaveLocked(id)
	})
}
