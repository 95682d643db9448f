package blob

import (
	"context"
	"crypto/rand"
	"os"
	"path/filepath"
)

// The large values of function calls are written only once on each host. Their users only read
// them, so hard links can replace copies. If such a file is changed anyway, it is treated as
// damaged.

// PutLinked stores a file that a client has hard-linked into the Store's directory under name. It
// works like Put, but moves the file instead of copying it.
func (s *Store) PutLinked(ctx context.Context, name string) (hash string, size int64, err error) {
	return s.putLinked(ctx, filepath.Join(s.dir, name), newEntry(ForGrace))
}

// TakeStaged has the effect of Download for a blob that this Store has staged. It hard-links the
// file of a value instead of copying it, where possible.
func (s *Store) TakeStaged(ctx context.Context, r Request, limit int64) (hash string, _ int64, err error) {
	f, _, err := s.Get(r.Name)
	if err != nil {
		return "", 0, err
	}
	defer f.Close()

	link := filepath.Join(s.dir, incoming+rand.Text())
	if !r.IsValue || os.Link(f.Name(), link) != nil {
		return s.put(ctx, f, limit, newEntry(WhileHeld))
	}

	defer os.Remove(link)

	e := newEntry(WhileHeld)
	if r.SkipsHash {
		e.likeName = unhashedPrefix
	}
	return s.putLinked(ctx, link, e)
}

func (s *Store) putLinked(ctx context.Context, path string, e *entry) (hash string, size int64, err error) {
	st, err := os.Lstat(path)
	if err != nil || !st.Mode().IsRegular() {
		return "", 0, notFound(filepath.Base(path))
	}
	return s.moveIn(ctx, path, st, e)
}

// LinkTo creates a hard link to the blob's file at path, and reports whether it succeeded.
func (h *Held) LinkTo(path string) bool {
	h.s.mu.Lock()
	if h.e != nil {
		h.e.wasLinked = true
	}
	h.s.mu.Unlock()

	return os.Link(h.Name(), path) == nil
}
