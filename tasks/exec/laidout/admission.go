package laidout

import (
	"context"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/budget"
)

// On a host with many slots, all the tasks of a job ask for a copy of their files at the same
// moment. Admission makes each of them wait until it can reuse an idle directory, or until only a
// few others are being filled. Each of them has claimed its disk space before (admission_space.go).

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

	// reviewInterval is how often waiting attempts are checked when nothing else prompts a check.
	reviewInterval = 200 * time.Millisecond
)

const (
	// waitsForTurn is the status of a waiting attempt, as in "n2 is waiting for ...".
	waitsForTurn = "is waiting for a free copy of the task's files"

	// reportDelay keeps short waits out of the status.
	reportDelay = 250 * time.Millisecond
)

// maxFills returns how many large directories are filled at once.
func maxFills() int { return min(max(2, runtime.NumCPU()/8), 8) }

// Request describes the directory that an attempt needs.
type Request struct {
	Job  Job
	Plan *Plan // nil if the attempt writes its inputs into a directory of its own

	// Need is what the attempt has claimed. Admit raises the claim if the plan needs more. The cache
	// doesn't use Need.Attempt after Admit has returned.
	Need

	// IsAhead says that the attempt fills the directory in advance, and will ask for it again. Its
	// claim stays as it is.
	IsAhead bool
}

// Pass is an attempt's permission, granted by Admit, to fill a directory.
type Pass struct {
	// Dir is an idle directory of the same job or with similar inputs, with the entries that differ
	// already removed, or else a new directory. It is nil if the request had no Plan.
	Dir *Dir

	gate    *gate
	job     Job
	owner   attemptID
	bytes   int64 // the size of the directory
	isAhead bool

	// guarded by gate.mu
	turn     time.Time // when its turn to fill began, or zero if it didn't need a turn
	filledAt time.Time
}

type attemptID struct {
	task tasks.ID
	n    uint32
}

func idOf(a *execution.Attempt) attemptID { return attemptID{a.ID, a.N} }

// gate decides when attempts get their directories. It tracks the attempts that are waiting for a
// directory and the ones that are using one. Lock gate.mu before Cache.mu.
type gate struct {
	cache    *Cache
	maxFills int

	mu      sync.Mutex
	waiting []*waiter // the oldest first
	filling []*Pass
	claims  map[attemptID]*claim // of the running attempts
	jobs    map[Job]*jobCopies
	timer   *time.Timer // reviews the waiting attempts; nil if there are none

	refusals []*refusal // the longest wait first
	freedAt  time.Time  // when the last attempt with files on the disk ended

	obsolete []*originals // no longer needed; unlock removes them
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
	admitted chan struct{}

	sharedWeight func() int64 // Plan.sharedWeight, computed once

	// guarded by gate.mu
	lookedAt time.Time // when it last searched for a similar idle directory
	last     usage     // the previous use of pass.Dir, if that was an idle directory
	evicted  []*Dir    // idle directories that the attempt removes to make space
}

func (r *Request) weight() int64 {
	if r.Plan != nil {
		return r.Plan.weight
	}
	return r.CopyBytes
}

// isPaced reports whether w must wait for a turn to fill a new directory. That is the case if it
// shares at least minPacedWeight of files with other tasks, since those are copied locally.
// Downloads must not wait for each other.
func (w *waiter) isPaced() bool { return w.Plan != nil && w.sharedWeight() >= minPacedWeight }

// Admit waits until an attempt may have its directory, and returns a Pass that lasts until the
// attempt of ctx ends. The caller must call Filled once it has written the inputs, and must return
// or abandon Pass.Dir. The Pass is nil if the inputs are small or c is nil. The errors are those of Claim.
func (c *Cache) Admit(ctx context.Context, r Request) (*Pass, error) {
	if c == nil || r.weight() < minWeight {
		return nil, nil
	}

	if r.CopyBytes = r.weight(); !r.IsAhead {
		if err := c.Claim(ctx, r.Need); err != nil {
			return nil, err
		}
	}

	g := &c.gate
	w := g.enter(r)
	w.await(ctx)
	if wasWaiting := g.withdraw(w); wasWaiting {
		return nil, context.Cause(ctx)
	}
	budget.ReleaseAtEnd(ctx, w.pass.end)

	for _, d := range w.evicted {
		d.drop(fallback.DirNoSpace, nil)
	}

	if r.Plan != nil {
		if w.pass.Dir == nil {
			w.pass.Dir = c.addDir(r.Job, r.Plan)
		}
		c.prepare(w.pass.Dir, w.last, r.Job, r.Plan)
	}
	return w.pass, nil
}

// enter adds a request to the end of the queue.
func (g *gate) enter(r Request) *waiter {
	w := &waiter{Request: r, admitted: make(chan struct{})}
	w.sharedWeight = sync.OnceValue(func() int64 { return r.Plan.sharedWeight() })
	w.pass = &Pass{gate: g, job: r.Job, owner: idOf(r.Attempt), bytes: r.weight(), isAhead: r.IsAhead}

	g.mu.Lock()
	defer g.unlock()

	g.copiesLocked(r.Job).requests++
	g.waiting = append(g.waiting, w)
	g.reviewLocked()
	return w
}

// await blocks until w is admitted or ctx ends. If the wait is long, it tells the attempt's master.
func (w *waiter) await(ctx context.Context) {
	for late := time.After(reportDelay); ; {
		select {
		case <-w.admitted:
			return
		case <-ctx.Done():
			return
		case <-late:
		}

		if report := w.Attempt.Waiting; report != nil {
			report(waitsForTurn)
			defer report("")
		}
	}
}

// withdraw removes w from the queue, and reports whether it was still waiting.
func (g *gate) withdraw(w *waiter) (wasWaiting bool) {
	g.mu.Lock()
	defer g.unlock()

	i := slices.Index(g.waiting, w)
	if i < 0 {
		return false
	}

	g.waiting = slices.Delete(g.waiting, i, i+1)
	g.releaseLocked(w.Job)
	return true
}

func (g *gate) review() {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.reviewLocked()
}

// reviewLocked admits the waiting attempts that can have a directory, the oldest first.
func (g *gate) reviewLocked() {
	awaitsTurn := map[Job]bool{}
	for _, w := range slices.Clone(g.waiting) {
		if w.Attempt.Slots > 0 && awaitsTurn[w.Job] {
			continue
		}

		g.claimIdleLocked(w)
		if g.needsTurnLocked(w) && !g.hasTurnLocked(w.Job) {
			awaitsTurn[w.Job] = true
		} else {
			g.admitLocked(w)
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

// claimIdleLocked gives w an idle directory if there is one.
func (g *gate) claimIdleLocked(w *waiter) {
	if w.Plan != nil {
		since := w.lookedAt
		w.lookedAt = time.Now()
		w.pass.Dir, w.last = g.cache.claimIdle(w.Job, w.Plan, since)
	}
}

func (g *gate) needsTurnLocked(w *waiter) bool {
	return w.pass.Dir == nil && w.Attempt.Slots > 0 && w.isPaced()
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

func (g *gate) admitLocked(w *waiter) {
	p := w.pass
	g.filling = append(g.filling, p)

	// An idle directory may have lost files since its last task. w.last is zero for a new one.
	missing := max(0, w.weight()-w.last.weight)
	if p.Dir == nil || missing >= minPacedWeight {
		w.evicted = g.cache.takeForSpace(g.measureLocked(p.owner).shortfall(missing)) // take them now, or the next attempt could claim them
	}
	if p.Dir == nil && w.isPaced() {
		p.turn = time.Now()
	}

	// The shared files of an idle directory stay. But if the last task had large inputs of its own,
	// they are replaced, and the directory may be emptied for that.
	if p.Dir != nil && missing+w.weight()-w.sharedWeight() < minPacedWeight {
		p.noteWrittenLocked()
	}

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
	p.noteWrittenLocked()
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

	c := g.jobs[p.job]
	c.running--
	c.useTime = max(1, time.Since(p.filledAt))

	g.releaseLocked(p.job)
	g.reviewLocked()
}
