package blob

import (
	"context"
	"os"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/store/budget"
)

// Cache manages the blobs that stay without a hold, for as long as the budget allows.
type Cache struct{ s *Store }

// SingleUseStdin is a note of a task. It says that no other task reads the same standard input, so
// the worker does not cache it.
const SingleUseStdin = taskmeta.SingleUseStdin

// DefaultCacheBytes returns the default limit for the results that a master retains in dir: 10 GiB,
// or a tenth of the free disk space if that is less. Even on a full disk it allows up to 16 MiB,
// because space may be freed later.
func DefaultCacheBytes(dir string) int64 {
	const most = 10 << 30
	if u, err := disk.Usage(dir); err == nil {
		return int64(min(most, max(u.Free/10, min(16<<20, u.Total/10))))
	}
	return most
}

// uncacheLocked removes a blob from the cache. Then it stays for Grace, like a blob that was put.
func (s *Store) uncacheLocked(e *entry) {
	if !e.cached {
		return
	}

	e.cached = false
	s.unlistLocked(e)
}

// unlistLocked removes a blob from the list of the unused ones, if it is there.
func (s *Store) unlistLocked(e *entry) {
	if e.unused != nil {
		s.unused.Remove(e.unused)
		s.unusedBytes -= e.diskBytes()
		e.unused = nil
	}
}

// SetLabel sets the label under which a staged blob, or a blob from Temp.Keep, appears in the list
// of cache entries.
func (c Cache) SetLabel(hash, label string) {
	s := c.s
	s.mu.Lock()
	e := s.blobs[hash]
	isTemp := e != nil && e.kind == budget.Temp
	if e != nil {
		e.label = label
	}
	s.mu.Unlock()

	if isTemp {
		os.WriteFile(s.tempMarkerOf(hash), []byte(label), 0o600) // if this fails, the next Open loads no label
	}
}

// Held is an open blob that was fetched. It is held until Close.
type Held struct {
	*os.File
	s       *Store
	hash    string
	e       *entry          // nil after the blob is released
	attempt context.Context // set by KeepForRun
}

// KeepForRun keeps the blob held after Close, for the next tasks of the same run (job). ctx is the
// context of the attempt that opened the blob.
func (h *Held) KeepForRun(ctx context.Context) { h.attempt = ctx }

// SetLabel sets the label under which the blob appears in the list of cache entries. The label
// lasts until the store closes.
func (h *Held) SetLabel(label string) {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	if h.e != nil {
		h.e.label = label
	}
}

// SharedPath returns the path of the blob's file, for a program that maps it into memory. After
// this call, the file is never moved to a task.
func (h *Held) SharedPath() string {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()

	h.e.passed = true
	return h.e.path
}

// Close closes the file and releases the blob.
func (h *Held) Close() error {
	err := h.File.Close()
	if h.e != nil {
		h.releaseAfterRun(h.e)
		h.e = nil
	}
	return err
}

// releaseAfterRun gives up one hold of e, which is the blob's entry or the entry of its cache copy.
// For a cached blob, it leaves the timing to budget.ReleaseAfterRun.
func (h *Held) releaseAfterRun(e *entry) {
	s := h.s
	release := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !e.holdsLost { // otherwise any holds are on a new download, and belong to others
			s.releaseLocked(h.hash)
		}
	}

	if s.isCached(e) {
		budget.ReleaseAfterRun(h.attempt, release)
	} else {
		release() // the master on this node holds it
	}
}

// Limit returns the current size limit of the cache.
func (c Cache) Limit() int64 { return c.s.budget.Limit() }

// Arrived returns how many bytes of a blob or tree a running Fetch has stored so far, or 0 if there
// is no such Fetch.
func (c Cache) Arrived(hash string) int64 {
	s := c.s
	var path string
	s.mu.Lock()
	t := s.fetching[hash]
	if t != nil {
		path = t.path
	}
	s.mu.Unlock()

	if tree := s.treeOf(hash); tree != nil && (t != nil || s.Has(hash)) {
		n := tree.size
		for _, member := range tree.blobs[:len(tree.blobs)-1] {
			if !s.Has(member.Hash) {
				n -= member.Size - s.Cache.Arrived(member.Hash)
			}
		}
		return n
	}

	if path == "" {
		return 0
	}
	st, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return st.Size()
}

// IsPinned reports whether the store has a blob or tree that it can't evict at present.
func (c Cache) IsPinned(hash string) bool {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()

	if t := s.trees[hash]; t != nil {
		return t.holds > 0
	}
	e := s.blobs[hash]
	return e != nil && e.unused == nil
}
