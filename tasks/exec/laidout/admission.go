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

// On a host with many slots, all tasks of a list ask for a copy of their files at the same moment. Admission lets each wait
// until it can have an idle directory, or until the disk has room for a new one and few others are being filled.

const (
	// minPacedWeight is the size of the smallest copy that waits for its turn. Smaller ones take a few milliseconds.
	minPacedWeight = 2 << 20

	// maxTurnTime ends the turn of a fill that hangs, for example in the download of an input.
	maxTurnTime = 30 * time.Second

	// Tasks that end sooner than a copy is made gain little from more copies than there are processors. Further copies for
	// them are made one by one, with a pause of this multiple of a fill's duration.
	shortTaskPause = 4

	// reviewInterval is how often waiting attempts are looked at without an event, because other programs free space too.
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
	Plan  *Plan // nil: the attempt writes its inputs into a directory of its own
	Bytes int64 // of these inputs; only used without a Plan

	// Attempt is read until Admit returns.
	Attempt *tasks.Attempt

	// These say what the attempt does if the disk lacks space. By default it waits in its slots.
	MayPostpone bool // it gives up its slots through Attempt.Postpone, and Admit later returns ErrPostponed
	IsOptional  bool // Admit returns ErrNoSpace
}

// Pass is the permission to fill a directory.
type Pass struct {
	// Dir is the best idle directory, without the entries that differ from the plan, or a new one. It is nil without a Plan.
	Dir *Dir

	gate  *gate
	job   Job
	owner attemptID
	bytes int64 // the size of the directory
	order int   // requests are numbered as they arrive

	// guarded by gate.mu
	reserved int64     // bytes that are still to be written
	turn     time.Time // when its paced fill began; zero: it has none
	filledAt time.Time
}

type attemptID struct {
	task tasks.ID
	n    uint32
}

// gate has the attempts that wait for a directory, and those that use one. Its lock comes before Cache.mu.
type gate struct {
	cache    *Cache
	maxFills int

	mu       sync.Mutex
	waiting  []*waiter // the oldest first
	filling  []*Pass
	users    map[attemptID]*user // the running attempts
	jobs     map[Job]*jobCopies
	arrivals int         // see Pass.order
	movedAt  time.Time   // see noteMoveLocked
	timer    *time.Timer // reviews the waiting attempts; nil if there are none

	obsolete []*originals // unlock removes them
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
	requests int // that wait, or have a pass
	running  int

	fillTime time.Duration // of the last paced fill
	filledAt time.Time
	useTime  time.Duration // of the last task that has ended; 0: none has

	originals *originals // nil until the first use
}

// waiter is a request that was not admitted yet.
type waiter struct {
	Request
	pass     *Pass
	admitted chan struct{} // also closed when a postponed attempt is called back

	sharedWeight func() int64 // of the Plan, computed once

	// guarded by gate.mu
	reason   string
	lookedAt time.Time // for a similar idle directory
	last     usage     // of the idle directory in pass.Dir
	evicted  []*Dir    // idle directories that the attempt removes to make space

	timesPassed int       // by later attempts, while it lacked space
	isPostponed bool      // its attempt has given up its slots, and must call Admit again
	calledAt    time.Time // when the postponed attempt was told to do that; zero: not yet
}

func (r *Request) weight() int64 {
	if r.Plan != nil {
		return r.Plan.weight
	}
	return r.Bytes
}

// isPaced reports whether a new directory for w is mostly copied from local files. Downloads must not wait for each other.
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

// hasOtherUserLocked reports whether an attempt runs that will give up a directory. One that waits here itself will not.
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

// hasTurnLocked reports whether a further large directory may be filled for a job.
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
		w.evicted = g.cache.takeForSpace(room.shortfall(p.reserved)) // now, or the next attempt could claim them
	}

	switch {
	case p.Dir == nil && w.isPaced():
		p.turn = time.Now()
	case p.Dir != nil && w.weight()-w.sharedWeight() >= minPacedWeight:
		// The directory gets new inputs in place of the last task's, or is emptied if the disk is short. Nobody may take that space.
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

// Filled says that the inputs are on the disk, or that no more will be written. p may be nil, and Filled may be called again.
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

// UseAgain notes that a later attempt runs in the directory of p, as a call does in a warm interpreter. Others then wait for its
// end instead of trying their luck on a full disk. p may be nil.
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
