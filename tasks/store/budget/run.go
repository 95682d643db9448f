package budget

import (
	"context"
	"time"

	"github.com/scagent/scagent/tasks"
)

// runIdleTime is how long a job's entries stay held while none of its attempts runs on this worker.
const runIdleTime = time.Hour

// RunID identifies a run, which is one submission of a job, together with its master.
type RunID struct {
	Master string
	Run    tasks.ID
}

// run keeps cache entries in use between the tasks of one job. It keeps the holds of the running
// attempts, and of the attempt that ended last. These cover everything that the tasks share, and
// little else. Budget.mu guards its fields.
type run struct {
	running map[*Attempt]bool
	last    *Attempt
	idle    *time.Timer // ends the run; stopped while an attempt runs, and nil after the end
	closed  bool        // it accepts no more holds, because it has ended or the disk is too small for them
}

// ReleaseAfterRun takes over a hold on a cache entry that the attempt in ctx no longer needs. It
// calls release once the next tasks of the same job don't need the entry either, which may be at
// once. The caller must not hold its cache's lock.
func ReleaseAfterRun(ctx context.Context, release func()) {
	a := attemptOf(ctx)
	if a == nil {
		release()
		return
	}

	a.b.mu.Lock()
	keeps := a.keepsLocked()
	if keeps {
		a.releases = append(a.releases, release)
	}
	a.b.mu.Unlock()

	if !keeps {
		release()
	}
}

// RunKeeps reports whether ReleaseAfterRun would keep a hold for the job's next tasks, rather than
// release it at once.
func RunKeeps(ctx context.Context) bool {
	a := attemptOf(ctx)
	if a == nil {
		return false
	}

	a.b.mu.Lock()
	defer a.b.mu.Unlock()
	return a.keepsLocked()
}

func (a *Attempt) keepsLocked() bool {
	r := a.run
	if r == nil || r.closed {
		return false
	}
	return r.running[a] || r.last == a
}

func (b *Budget) joinLocked(id RunID, a *Attempt) *run {
	r := b.runs[id]
	if r == nil {
		r = &run{running: map[*Attempt]bool{}}
		r.idle = time.AfterFunc(runIdleTime, func() { b.EndRun(id) })
		b.runs[id] = r
	}

	r.idle.Stop()
	r.running[a] = true
	return r
}

// leaveRunLocked records a as the most recently ended attempt of its run. It returns the release
// functions of the attempt that ended before it, for the caller to call.
func (a *Attempt) leaveRunLocked() (releases []func()) {
	r := a.run
	if r == nil {
		return nil
	}

	delete(r.running, a)
	if len(r.running) == 0 && r.idle != nil {
		r.idle.Reset(runIdleTime)
	}

	releases = r.last.takeReleasesLocked()
	r.last = a
	return releases
}

// takeReleasesLocked removes and returns a's pending release functions. a may be nil.
func (a *Attempt) takeReleasesLocked() (releases []func()) {
	if a != nil {
		releases, a.releases = a.releases, nil
	}
	return releases
}

func (r *run) takeReleasesLocked() []func() {
	releases := r.last.takeReleasesLocked()
	for a := range r.running {
		releases = append(releases, a.takeReleasesLocked()...)
	}
	return releases
}

// EndRun releases the cache entries that were being kept for the tasks of a run. It does not block.
func (b *Budget) EndRun(id RunID) { b.endRuns(func(other RunID) bool { return other == id }) }

// EndRunsOf releases the cache entries that were being kept for any run of the given master. The
// worker calls it when it loses the connection to that master.
func (b *Budget) EndRunsOf(master string) {
	b.endRuns(func(id RunID) bool { return id.Master == master })
}

func (b *Budget) endRuns(matches func(RunID) bool) {
	if b == nil {
		return
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	for id, r := range b.runs {
		if !matches(id) {
			continue
		}

		delete(b.runs, id)
		r.closed = true
		r.idle.Stop()
		r.idle = nil

		if releases := r.takeReleasesLocked(); !b.closed {
			b.wg.Go(func() { callAll(releases) }) // a release may remove a large directory
		}
	}
}

// releaseRuns releases the entries that are being kept for later tasks, because the disk is full.
// The affected runs keep nothing from then on, or their next tasks would fill the disk again.
func (b *Budget) releaseRuns() {
	b.endIdleProcesses()
	b.brief.releaseAll()

	var releases []func()

	b.mu.Lock()
	for _, r := range b.runs {
		if held := r.takeReleasesLocked(); len(held) > 0 {
			r.closed = true
			releases = append(releases, held...)
		}
	}
	b.mu.Unlock()

	callAll(releases)
}

func callAll(releases []func()) {
	for _, release := range releases {
		release()
	}
}
