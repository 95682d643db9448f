package workdir

import (
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

// maxPathWait is how long one attempt can hold a stable path before others stop waiting for it.
// Waiting for ever could deadlock, because the holder may be a server that runs until its client,
// the waiting attempt, has finished.
const maxPathWait = time.Minute

// pathHolders records which attempts hold a worker's stable paths, the fixed directories at which
// projects run without mounts. The disk can't be used for this, because a tool that follows a
// stored path may recreate a directory after its holder has removed it. The zero value is ready to
// use, and safe for concurrent use.
type pathHolders struct {
	mu    sync.Mutex
	paths map[pathKey]*heldPath

	// outcomes lists the attempts whose wait is over but that haven't called request again. The
	// value is the path that the attempt was given, or zero.
	outcomes map[attemptKey]pathKey
}

// pathKey identifies a stable path, dir, of the worker whose work directories are in root.
type pathKey struct{ root, dir string }

// attemptKey identifies an attempt.
type attemptKey struct {
	task tasks.ID
	n    uint32
}

// heldPath is a stable path that an attempt currently holds.
type heldPath struct {
	since     time.Time
	isRunning bool // false if the directory is only being kept for a failed task

	waiters []*pathWaiter // the oldest first
	timer   *time.Timer   // ends their waits; nil if there are none
}

type pathWaiter struct {
	attempt attemptKey
	ready   chan struct{}
}

// take gives a path to the caller if it is free.
func (h *pathHolders) take(name pathKey) bool {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.takeLocked(name)
}

func (h *pathHolders) takeLocked(name pathKey) bool {
	if h.paths[name] != nil {
		return false
	}

	if h.paths == nil {
		h.paths = map[pathKey]*heldPath{}
		h.outcomes = map[attemptKey]pathKey{}
	}
	h.paths[name] = &heldPath{since: time.Now(), isRunning: true}
	return true
}

// request gives a path to an attempt if it is free, and otherwise may queue the attempt for it. In
// that case, the attempt must call request again once ready is closed, and must call withdraw when
// it ends. If isTaken is false and ready is nil, the attempt must use another path.
func (h *pathHolders) request(name pathKey, attempt attemptKey, mayWait bool) (isTaken bool, ready <-chan struct{}) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if got, hasWaited := h.outcomes[attempt]; hasWaited {
		delete(h.outcomes, attempt)
		return got == name || h.takeLocked(name), nil
	}
	if h.takeLocked(name) {
		return true, nil
	}

	p := h.paths[name]
	left := maxPathWait - time.Since(p.since)
	if !mayWait || !p.isRunning || left <= 0 {
		return false, nil
	}

	w := &pathWaiter{attempt: attempt, ready: make(chan struct{})}
	p.waiters = append(p.waiters, w)
	if p.timer == nil {
		p.timer = time.AfterFunc(left, func() { h.endOverdueWaits(p) })
	}
	return false, w.ready
}

func (h *pathHolders) endOverdueWaits(p *heldPath) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if time.Since(p.since) >= maxPathWait { // otherwise it has just changed hands
		h.endWaitsLocked(p)
	}
}

// endWaitsLocked lets all attempts that wait for p go on without it.
func (h *pathHolders) endWaitsLocked(p *heldPath) {
	for _, w := range p.waiters {
		h.outcomes[w.attempt] = pathKey{}
		close(w.ready)
	}

	p.waiters = nil
	p.stopTimer()
}

func (p *heldPath) stopTimer() {
	if p.timer != nil {
		p.timer.Stop()
		p.timer = nil
	}
}

// noteKept records that a path's holder has ended but its directory is being kept, and so ends the
// waits for that path.
func (h *pathHolders) noteKept(name pathKey) {
	h.mu.Lock()
	defer h.mu.Unlock()

	p := h.paths[name]
	p.isRunning = false
	h.endWaitsLocked(p)
}

// release passes a path to the next waiting attempt, or frees it.
func (h *pathHolders) release(name pathKey) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.releaseLocked(name)
}

func (h *pathHolders) releaseLocked(name pathKey) {
	p := h.paths[name]
	if len(p.waiters) == 0 {
		p.stopTimer()
		delete(h.paths, name)
		return
	}

	next := p.waiters[0]
	p.waiters = p.waiters[1:]
	p.since = time.Now()
	p.timer.Reset(maxPathWait)

	h.outcomes[next.attempt] = name
	close(next.ready)
}

// withdraw removes an attempt from the queue. If the attempt was given a path that it never used,
// the path is passed on.
func (h *pathHolders) withdraw(name pathKey, attempt attemptKey) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if p := h.paths[name]; p != nil {
		p.waiters = slices.DeleteFunc(p.waiters, func(w *pathWaiter) bool { return w.attempt == attempt })
	}

	got := h.outcomes[attempt]
	delete(h.outcomes, attempt)
	if got != (pathKey{}) {
		h.releaseLocked(got)
	}
}
