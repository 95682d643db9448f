package blob

import (
	"context"
	"fmt"
	"os"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// A blob from Temp.Keep may be the only copy, so its file is never moved to a task. If the disk has
// no space for a copy, one task borrows the file through a hard link. If the task changes it, the
// blob is treated as damaged.

var errLent = fmt.Errorf("%w: another task is using the file, and there is no space for a copy", ErrFull)

// Use opens and holds a stored blob for the attempt in ctx, like Fetch, but never downloads it.
// A blob from Temp.Keep is kept until after that attempt has ended, even if the disk is full.
func (t Temp) Use(ctx context.Context, hash string) (*Held, error) {
	s := t.s
	f, e, err := s.get(hash, trustOfSender) // hashes a blob of a previous agent
	if err != nil {
		return nil, err
	}
	f.Close()

	s.mu.Lock()
	if s.blobs[hash] != e {
		s.mu.Unlock()
		return nil, notFound(hash)
	}
	s.holdLocked(hash, e, 1)
	s.mu.Unlock()

	h, err := s.heldIntact(hash, e)
	if err != nil {
		return nil, err
	}

	release := s.Temp.Pin(map[string]bool{hash: true})
	budget.ReleaseAtEnd(ctx, func() {
		s.refresh(hash)
		release()
	})
	return h, nil
}

// refresh holds a blob from Temp.Keep for another FreshTime if its previous FreshTime has ended. A
// full disk ends that period early.
func (s *Store) refresh(hash string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.blobs[hash]; e != nil && e.kind == budget.Temp && e.freshHolds == 0 {
		s.markTempLocked(hash, e)
	}
}

// lend hard-links a blob from Temp.Keep to path, unless the blob has another reader. It reports
// whether it did.
func (h *Held) lend(path string) bool {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()

	e := h.e
	if e == nil || e.kind != budget.Temp || !e.cached {
		return false
	}
	if readers := e.holds - e.pins - e.freshHolds; readers != 1 {
		return false
	}

	if err := os.Link(e.path, path); err != nil {
		return false
	}
	if !isLinked(e.path) { // without link counts, reclaim couldn't tell when the loan ends
		os.Remove(path)
		return false
	}

	e.lent = true
	e.wasLinked = true
	return true
}

// reclaim ends the loan of e's file to a task, and makes the next use check the file again. It
// returns errLent while the task's hard link still exists.
func (s *Store) reclaim(e *entry) error {
	if !s.isLent(e) {
		return nil
	}
	if isLinked(e.path) {
		return errLent
	}

	os.Chmod(e.path, 0o600) // if this was necessary and fails, opening the file fails too
	e.verifying.Lock()
	e.compared = comparison{}
	e.hashed = comparison{}
	e.verifying.Unlock()

	s.mu.Lock()
	defer s.mu.Unlock()
	e.lent = false
	return nil
}

func (s *Store) isLent(e *entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return e.lent
}

func isLinked(path string) bool {
	st, err := os.Lstat(path)
	return err == nil && filetree.Linked(st)
}
