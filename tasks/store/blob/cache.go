package blob

import (
	"io"
	"io/fs"
	"os"

	"github.com/shirou/gopsutil/v4/disk"
)

// DefaultCacheBytes returns the default size of the cache in a directory: 10 GiB, or a tenth of the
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
	s.cached -= e.size
	if e.unused != nil {
		s.unused.Remove(e.unused)
		e.unused = nil
	}
}

// trimLocked drops fetched blobs that nobody holds, the least recently used first, until the
// fetched blobs have at most limit bytes in total. The caller removes the files.
func (s *Store) trimLocked(limit int64) (paths []string) {
	for s.cached > limit && s.unused.Len() > 0 {
		hash := s.unused.Front().Value.(string)
		e := s.blobs[hash]
		s.dropLocked(hash, e)
		paths = append(paths, e.path)
	}
	return paths
}

// Held is an open blob that was fetched. It is held until Close.
type Held struct {
	*os.File
	s    *Store
	hash string
	e    *entry // nil once it is released
}

// Close closes the file and releases the blob.
func (h *Held) Close() error {
	if h.e != nil {
		h.s.Release(h.hash)
		h.e = nil
	}
	return h.File.Close()
}

// MoveTo moves the blob to the file path, which must not exist, if that is cheaper than a copy. It
// reports whether it did. It moves a blob that was just downloaded over a fast link and has no other
// user, and makes the copy for the cache in the background. The caller may change the file at once: a
// copy that does not match the hash is dropped.
func (h *Held) MoveTo(path string) (bool, error) {
	if _, err := os.Lstat(path); err == nil {
		return false, &fs.PathError{Op: "move blob", Path: path, Err: fs.ErrExist}
	}

	// Beside a slow download a copy is cheap, and the cache then keeps the blob even if the caller changes its file.
	s, e := h.s, h.e
	if e != nil && s.senders.isSlow(e.source) {
		return false, nil
	}

	from, err := os.Open(h.Name())
	if err != nil {
		return false, err
	}

	s.mu.Lock()
	untouched := e != nil && !e.verified && !e.passed && e.holds == 1
	moved := !s.closed() && untouched && s.blobs[h.hash] == e
	copied := moved && e.size <= s.cache
	if moved {
		s.dropLocked(h.hash, e)
		h.e = nil
	}
	if copied {
		t := s.addTransferLocked(h.hash, e.size, &entry{cached: true, verified: true}) // a Fetch of this blob waits for the copy
		t.isCopy = true
		s.wg.Go(func() {
			defer from.Close()
			defer s.endTransfer(h.hash)
			s.fill(h.hash, from, t)
		})
	}
	s.mu.Unlock()

	if !copied {
		from.Close()
	}
	if !moved {
		return false, nil
	}

	if err := os.Rename(e.path, path); err != nil { // path is on another file system
		s.remove(e.path)
		return false, nil
	}
	return true, nil
}

// fill makes the cache copy of a blob whose file was moved to a task. If that fails, the next Fetch
// downloads the blob again.
func (s *Store) fill(hash string, from io.Reader, t *transfer) {
	s.filling.Lock()
	defer s.filling.Unlock()

	in, err := s.begin("")
	if err != nil {
		return
	}
	defer in.discard()

	if err := in.copy(s.ctx, from, t.size); err == nil && in.sums.hash() == hash {
		in.commit(hash, t.entry)
	}
}
