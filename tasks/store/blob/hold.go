package blob

import (
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/store/budget"
)

// Grace is how long a newly stored blob is kept even if nobody holds it.
const Grace = 10 * time.Minute

// holdLocked adds n holds to e, where n may be zero or negative. It then updates the list of unused
// blobs, or removes an evicted blob that has lost its last hold.
func (s *Store) holdLocked(hash string, e *entry, n int) {
	e.holds += n
	e.lastUse = time.Now()
	for _, snap := range s.snapshots {
		snap.addLocked(hash, e)
	}

	switch {
	case e.holds > 0:
		s.unlistLocked(e)
	case e.cached && e.isEvicted && !s.closed():
		s.removeEvictedLocked(hash, e)
	case e.cached && e.unused == nil && e.holds == 0:
		e.unused = s.unused.PushBack(hash)
		s.unusedBytes += e.diskBytes()
		s.trimLaterLocked()
	}
}

// Hold keeps a blob or tree from being removed until a matching Release. Holds are counted. It returns
// ErrNotFound if the store lacks the blob.
func (s *Store) Hold(hash string) error {
	s.treeOf(hash)

	s.mu.Lock()
	defer s.mu.Unlock()

	if t := s.trees[hash]; t != nil && s.holdTreeLocked(t) {
		return nil
	}

	e := s.blobs[hash]
	if e == nil {
		return notFound(hash)
	}
	s.holdLocked(hash, e, 1)
	return nil
}

// Release undoes one Hold. After the last one, the blob is removed as soon as it is older than
// Grace. A fetched blob stays while the cache has space.
func (s *Store) Release(hash string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.releaseLocked(hash)
}

func (s *Store) releaseLocked(hash string) {
	if t := s.trees[hash]; t != nil {
		s.releaseTreeLocked(hash, t)
		return
	}

	e := s.blobs[hash]
	if e == nil || e.holds == 0 {
		return
	}

	isCached := e.cached
	s.holdLocked(hash, e, -1)
	if e.holds == 0 && !isCached && time.Since(e.since) >= s.grace {
		s.expireLocked(hash, e)
	}
}

// Has reports whether the store has a blob, or all blobs of a tree.
func (s *Store) Has(hash string) bool {
	t := s.treeOf(hash)

	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blobs[hash] != nil || t != nil && s.isCompleteLocked(t)
}

// SizeOf returns the size of a blob or tree, or 0 if the store lacks it.
func (s *Store) SizeOf(hash string) int64 {
	if t := s.treeOf(hash); t != nil {
		return t.size
	}
	if e := s.lookup(hash); e != nil {
		return e.size
	}
	return 0
}

func (s *Store) isCached(e *entry) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return e.cached
}

// each calls do under the lock for each stored blob that a name stands for.
func (s *Store) each(name string, do func(hash string, e *entry)) {
	s.eachOf(s.blobsOf(name), do)
}

func (s *Store) eachOf(hashes []string, do func(hash string, e *entry)) {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, hash := range hashes {
		if e := s.blobs[hash]; e != nil {
			do(hash, e)
		}
	}
}

// lookup returns the entry for a key of Store.blobs, or nil.
func (s *Store) lookup(key string) *entry {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.blobs[key]
}

// isPartialKey reports whether a key of Store.blobs refers to the partial file of a broken download.
func isPartialKey(key string) bool { return strings.HasPrefix(key, incoming) }

// Expire removes a blob as soon as nobody holds it, without waiting for Grace, unless it is stored
// again. A retained or temporary blob moves to the cache instead.
func (s *Store) Expire(hash string) { s.each(hash, s.expireLocked) }

// expireLocked implements Expire. A retained or temporary blob moves to the cache instead of being
// removed. e may be nil.
func (s *Store) expireLocked(hash string, e *entry) {
	if e == nil || s.closed() {
		return
	}

	if e.isRetained || e.kind == budget.Temp { // a temporary file whose bytes were also put returns to the cache
		e.cached = true
		e.puts = 0
		s.holdLocked(hash, e, 0)
		return
	}

	e.since = time.Time{}
	if e.holds == 0 {
		s.dropLocked(hash, e)
		s.removeLaterLocked(e.path)
	}
}

// Withdraw cancels one Put, when its caller will submit no more tasks that use the blob. Once every
// Put of the blob has been cancelled, it is removed as soon as nobody holds it, without waiting for
// Grace. A retained or temporary blob moves to the cache instead.
func (s *Store) Withdraw(hash string) {
	s.each(hash, func(hash string, e *entry) {
		if e.puts == 0 {
			return
		}
		if e.puts--; e.puts == 0 {
			s.expireLocked(hash, e)
		}
	})
}

// Discard releases a blob that no task will use again. Unlike Release, it removes the blob at once,
// unless it is in the cache, or others hold it or have put it within Grace.
func (s *Store) Discard(hash string) {
	hashes := s.blobsOf(hash)
	s.Release(hash)

	s.eachOf(hashes, func(hash string, e *entry) {
		if e.holds == 0 && e.puts == 0 && !e.cached {
			s.expireLocked(hash, e)
		}
	})
}

// removeLaterLocked removes files in the background, because the kernel needs 50 ms per GiB and the
// caller may hold locks. A single goroutine removes them all, since one per file would block a
// thread each, and a job may have a million files. The store must not be closed.
func (s *Store) removeLaterLocked(paths ...string) {
	if len(s.removing) == 0 && len(paths) > 0 {
		go s.removeQueued()
	}
	s.removing = append(s.removing, paths...)
}

func (s *Store) removeQueued() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for paths := s.removing; len(paths) > 0; paths = s.removing {
		s.mu.Unlock()
		s.remove(paths...)
		s.mu.Lock()
		s.removing = s.removing[len(paths):]
	}
	s.removed.Broadcast()
}

func (s *Store) remove(paths ...string) {
	for _, p := range paths {
		if isDeferred := s.deferRemoval(p); isDeferred {
			continue
		}

		s.unlink(p) // if this fails, the next Open loads the file
		if name, ok := strings.CutPrefix(filepath.Base(p), staged); ok {
			os.Remove(s.marksFile(name)) // few blobs have one
		}
	}
}

// startGraceLocked records that a blob has just been stored, and schedules its expiry after Grace
// unless it is in the cache.
func (s *Store) startGraceLocked(hash string, e *entry) {
	e.since = time.Now()
	switch {
	case e.expiry != nil:
		e.expiry.Reset(s.grace)
	case !e.cached:
		e.expiry = time.AfterFunc(s.grace, func() {
			s.mu.Lock()
			defer s.mu.Unlock()
			if s.blobs[hash] == e && time.Since(e.since) >= s.grace { // it may have been stored again meanwhile
				s.expireLocked(hash, e)
			}
		})
	}
}
