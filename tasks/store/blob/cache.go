package blob

import (
	"context"
	"os"

	"github.com/shirou/gopsutil/v4/disk"

	"github.com/scagent/scagent/tasks/store/budget"
)

// SingleUseStdin is a key of the metadata of a task. With any value, it says that no other task reads the same standard input, so
// the worker does not cache it. It is a hint: an older worker caches the input within its budget.
const SingleUseStdin = "scagent-single-use-stdin"

// DefaultCacheBytes returns the default size of the results that a master retains in a directory: 10 GiB, or a tenth of the
// free disk space if that is less. On a full disk it is up to 16 MiB, for the time when there is room.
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

// SetLabel names a staged blob, or one of KeepTemp, in the list of the caches.
func (s *Store) SetLabel(hash, label string) {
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
	e       *entry          // nil once it is released
	attempt context.Context // see KeepForRun
}

// KeepForRun keeps the blob after Close, for the next tasks of a run. ctx is that of the attempt that has opened it.
func (h *Held) KeepForRun(ctx context.Context) { h.attempt = ctx }

// SetLabel names the blob in the list of the caches, until the store closes.
func (h *Held) SetLabel(label string) {
	h.s.mu.Lock()
	defer h.s.mu.Unlock()
	if h.e != nil {
		h.e.label = label
	}
}

// SharedPath returns the path of the file, for a program that maps it. No task gets that file for itself afterwards.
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

// releaseAfterRun gives up one hold of e, which is the blob or its copy.
func (h *Held) releaseAfterRun(e *entry) {
	s := h.s
	release := func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		if !e.holdsLost { // the holds of a new download belong to others
			s.releaseLocked(h.hash)
		}
	}

	s.mu.Lock()
	isCached := e.cached
	s.mu.Unlock()

	if isCached {
		budget.ReleaseAfterRun(h.attempt, release)
	} else {
		release() // the master on this node holds it
	}
}
