package blob

import (
	"context"
	"fmt"
	"os"

	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/tree"
)

// A blob of KeepTemp may be the only copy, so it never moves to a task. If the disk has no room for a copy, one task
// borrows its file by a hard link. A blob that the task has changed counts as damaged.

var errLent = fmt.Errorf("%w: another task is using the file, and there is no space for a copy", ErrFull)

// UseTemp is Fetch without a download, for the attempt of ctx. A blob of KeepTemp outlasts that attempt, even if the
// disk is full.
func (s *Store) UseTemp(ctx context.Context, hash string) (*Held, error) {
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

	release := s.HoldTemp(map[string]bool{hash: true})
	budget.ReleaseAtEnd(ctx, func() {
		s.refresh(hash)
		release()
	})
	return h, nil
}

// refresh begins the FreshTime of a blob of KeepTemp again, if that has ended. A full disk ends it early.
func (s *Store) refresh(hash string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if e := s.blobs[hash]; e != nil && e.kind == budget.Temp && e.freshHolds == 0 {
		s.markTempLocked(hash, e)
	}
}

// lend links a blob of KeepTemp to path unless it has another reader, and reports whether it did.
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
	if !isLinked(e.path) { // this system would not show the end of the loan
		os.Remove(path)
		return false
	}

	e.lent = true
	e.wasLinked = true
	return true
}

// reclaim returns errLent while a task may change the file of e. After that, it has the file compared again.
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
	return err == nil && tree.Linked(st)
}
