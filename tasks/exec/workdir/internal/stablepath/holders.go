package stablepath

import (
	"os"
	"slices"
	"sync"

	"github.com/scagent/scagent/tasks/exec/taskfs"
)

// These record which attempts hold the stable paths, for all workers in the process. The disk can't
// be used for this, because a tool that follows a stored path may recreate a directory after its
// holder has removed it.
var (
	mu       sync.Mutex // also held while a placeholder is made or removed
	held     = map[Path]*heldPath{}
	blockers = map[Path]int{} // the running attempts that must not be able to follow each path

	// given lists the attempts that were given a path after waiting, and haven't called Request again.
	given = map[any]Path{}
)

// heldPath is a stable path that an attempt currently holds.
type heldPath struct {
	waiters []*pathWaiter // the oldest first
	giveUp  func()        // set if the directory is only being kept for a failed task
}

type pathWaiter struct {
	attempt any
	ready   chan struct{}
}

// Take gives a path to the caller if it is free.
func (p Path) Take() bool {
	mu.Lock()
	defer mu.Unlock()
	return p.takeLocked()
}

func (p Path) takeLocked() bool {
	if held[p] != nil {
		return false
	}

	held[p] = &heldPath{}
	return true
}

// Request gives a path to an attempt if it is free, and returns nil. Otherwise it queues the attempt
// for the path. The attempt must then call Request again once ready is closed, or else Withdraw.
// attempt is a comparable value that identifies it.
func (p Path) Request(attempt any) (ready <-chan struct{}) {
	mu.Lock()
	if given[attempt] == p || p.takeLocked() {
		delete(given, attempt)
		mu.Unlock()
		return nil
	}

	h := held[p]
	w := &pathWaiter{attempt: attempt, ready: make(chan struct{})}
	h.waiters = append(h.waiters, w)
	giveUp := h.giveUp
	mu.Unlock()

	if giveUp != nil {
		giveUp()
	}
	return w.ready
}

// NoteKept records that a path's holder has ended, but its directory is being kept until giveUp is
// called. It reports whether an attempt is already waiting for the path.
func (p Path) NoteKept(giveUp func()) (isWanted bool) {
	mu.Lock()
	defer mu.Unlock()

	h := held[p]
	h.giveUp = giveUp
	return len(h.waiters) > 0
}

// Release passes a path to the next waiting attempt, or frees it.
func (p Path) Release() {
	mu.Lock()
	defer mu.Unlock()
	p.releaseLocked()
}

func (p Path) releaseLocked() {
	h := held[p]
	if len(h.waiters) == 0 {
		delete(held, p)
		p.updatePlaceholderLocked()
		return
	}

	next := h.waiters[0]
	h.waiters = h.waiters[1:]
	h.giveUp = nil

	given[next.attempt] = p
	close(next.ready)
}

// Withdraw removes an attempt from the queue. If the attempt was given the path and never used it,
// the path is passed on.
func (p Path) Withdraw(attempt any) {
	mu.Lock()
	defer mu.Unlock()

	if h := held[p]; h != nil {
		h.waiters = slices.DeleteFunc(h.waiters, func(w *pathWaiter) bool { return w.attempt == attempt })
	}

	if given[attempt] == p {
		delete(given, attempt)
		p.releaseLocked()
	}
}

// Block keeps an empty file at a path whenever nobody holds it, until unblock is called.
func (p Path) Block() (unblock func()) {
	p.addBlockers(1)
	return func() { p.addBlockers(-1) }
}

func (p Path) addBlockers(n int) {
	mu.Lock()
	defer mu.Unlock()

	before := blockers[p]
	blockers[p] += n
	if before+n == 0 {
		delete(blockers, p)
	}

	if isChange := before == 0 || before+n == 0; isChange && held[p] == nil {
		p.updatePlaceholderLocked()
	}
}

// updatePlaceholderLocked makes or removes the empty file at a path that nobody holds. It ignores
// errors, because a full disk shouldn't fail a task that may never follow the path.
func (p Path) updatePlaceholderLocked() {
	switch {
	case blockers[p] > 0:
		taskfs.MakeRoot(p.Root)
		os.WriteFile(p.Dir, nil, 0o600)
	case isPlaceholder(p.Dir):
		os.Remove(p.Dir)
	}
}
