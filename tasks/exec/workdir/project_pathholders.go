package workdir

import (
	"os"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/taskfs"
)

// pathHolders records which attempts hold a worker's stable paths, the fixed directories at which
// projects run without mounts. The disk can't be used for this, because a tool that follows a
// stored path may recreate a directory after its holder has removed it. The zero value is ready to
// use, and safe for concurrent use.
type pathHolders struct {
	mu       sync.Mutex // held while a placeholder is made or removed
	paths    map[pathKey]*heldPath
	blockers map[pathKey]int // the running attempts that must not be able to follow each path

	// given lists the attempts that were given a path after waiting, and haven't called request again.
	given map[attemptKey]pathKey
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
	waiters []*pathWaiter // the oldest first
	giveUp  func()        // set if the directory is only being kept for a failed task
}

type pathWaiter struct {
	attempt attemptKey
	ready   chan struct{}
}

func (h *pathHolders) lock() {
	h.mu.Lock()
	if h.paths == nil {
		h.paths = map[pathKey]*heldPath{}
		h.blockers = map[pathKey]int{}
		h.given = map[attemptKey]pathKey{}
	}
}

// take gives a path to the caller if it is free.
func (h *pathHolders) take(name pathKey) bool {
	h.lock()
	defer h.mu.Unlock()
	return h.takeLocked(name)
}

func (h *pathHolders) takeLocked(name pathKey) bool {
	if h.paths[name] != nil {
		return false
	}

	h.paths[name] = &heldPath{}
	return true
}

// request gives a path to an attempt if it is free, and returns nil. Otherwise it queues the attempt
// for the path. The attempt must then call request again once ready is closed, or else withdraw.
func (h *pathHolders) request(name pathKey, attempt attemptKey) (ready <-chan struct{}) {
	h.lock()
	if h.given[attempt] == name || h.takeLocked(name) {
		delete(h.given, attempt)
		h.mu.Unlock()
		return nil
	}

	p := h.paths[name]
	w := &pathWaiter{attempt: attempt, ready: make(chan struct{})}
	p.waiters = append(p.waiters, w)
	giveUp := p.giveUp
	h.mu.Unlock()

	if giveUp != nil {
		giveUp()
	}
	return w.ready
}

// noteKept records that a path's holder has ended, but its directory is being kept until giveUp is
// called. It reports whether an attempt is already waiting for the path.
func (h *pathHolders) noteKept(name pathKey, giveUp func()) (isWanted bool) {
	h.lock()
	defer h.mu.Unlock()

	p := h.paths[name]
	p.giveUp = giveUp
	return len(p.waiters) > 0
}

// release passes a path to the next waiting attempt, or frees it.
func (h *pathHolders) release(name pathKey) {
	h.lock()
	defer h.mu.Unlock()
	h.releaseLocked(name)
}

func (h *pathHolders) releaseLocked(name pathKey) {
	p := h.paths[name]
	if len(p.waiters) == 0 {
		delete(h.paths, name)
		h.updatePlaceholderLocked(name)
		return
	}

	next := p.waiters[0]
	p.waiters = p.waiters[1:]
	p.giveUp = nil

	h.given[next.attempt] = name
	close(next.ready)
}

// withdraw removes an attempt from the queue. If the attempt was given the path and never used it,
// the path is passed on.
func (h *pathHolders) withdraw(name pathKey, attempt attemptKey) {
	h.lock()
	defer h.mu.Unlock()

	if p := h.paths[name]; p != nil {
		p.waiters = slices.DeleteFunc(p.waiters, func(w *pathWaiter) bool { return w.attempt == attempt })
	}

	if h.given[attempt] == name {
		delete(h.given, attempt)
		h.releaseLocked(name)
	}
}

// block keeps an empty file at a path whenever nobody holds it, until unblock is called.
func (h *pathHolders) block(name pathKey) (unblock func()) {
	h.addBlockers(name, 1)
	return func() { h.addBlockers(name, -1) }
}

func (h *pathHolders) addBlockers(name pathKey, n int) {
	h.lock()
	defer h.mu.Unlock()

	before := h.blockers[name]
	h.blockers[name] += n
	if before+n == 0 {
		delete(h.blockers, name)
	}

	if isChange := before == 0 || before+n == 0; isChange && h.paths[name] == nil {
		h.updatePlaceholderLocked(name)
	}
}

// updatePlaceholderLocked makes or removes the empty file at a path that nobody holds. It ignores
// errors, because a full disk shouldn't fail a task that may never follow the path.
func (h *pathHolders) updatePlaceholderLocked(name pathKey) {
	switch {
	case h.blockers[name] > 0:
		taskfs.MakeRoot(name.root)
		os.WriteFile(name.dir, nil, 0o600)
	case isPlaceholder(name.dir):
		os.Remove(name.dir)
	}
}
