package blob

import (
	"cmp"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/tasks/store/budget"
)

// evictable adapts a Store's cache to the budget.Cache interface.
type evictable struct{ s *Store }

func (c evictable) Entries() (entries []budget.Entry) {
	s := c.s
	s.forgetDeleted()

	s.mu.Lock()
	defer s.mu.Unlock()

	// Follow the list, because it also orders blobs whose times are equal.
	for el := s.unused.Front(); el != nil; el = el.Next() {
		hash := el.Value.(string)
		entries = append(entries, s.blobs[hash].describeLocked(hash))
	}
	for hash, e := range s.blobs {
		if e.cached && e.holds > 0 {
			entries = append(entries, e.describeLocked(hash))
		}
	}
	return entries
}

// diskBytes returns the disk space that a blob occupies. A file from -out-temp also has a marker
// file, which takes one more 4 KiB block. The result must not change while the blob is in the
// unused list.
func (e *entry) diskBytes() int64 {
	if e.kind == budget.Temp {
		return budget.OnDisk(e.size) + budget.OnDisk(1)
	}
	return budget.OnDisk(e.size)
}

func (e *entry) describeLocked(hash string) budget.Entry {
	return budget.Entry{
		Kind:    cmp.Or(e.kind, budget.Input),
		Key:     hash,
		Label:   e.label,
		Bytes:   e.diskBytes(),
		LastUse: e.lastUse,
		InUse:   e.holds > 0,
		Brief:   e.holds > 0 && e.holds == e.freshHolds,
	}
}

func (c evictable) Remove(hash string) (freed int64) {
	s := c.s

	s.mu.Lock()
	e := s.blobs[hash]
	if e == nil || e.unused == nil || s.closed() {
		s.mu.Unlock()
		return 0
	}
	s.dropLocked(hash, e)
	s.mu.Unlock()

	s.remove(e.path)
	if e.kind == budget.Temp {
		s.remove(s.tempMarkerOf(hash))
	}
	return e.diskBytes()
}

func (c evictable) UnusedBytes() int64 {
	c.s.mu.Lock()
	defer c.s.mu.Unlock()
	return c.s.unusedBytes
}

// forgetDeleted drops the unused blobs whose files a user has deleted.
func (s *Store) forgetDeleted() {
	missing := map[string]string{} // hashes by the names of their files
	s.mu.Lock()
	for el := s.unused.Front(); el != nil; el = el.Next() {
		hash := el.Value.(string)
		missing[filepath.Base(s.blobs[hash].path)] = hash
	}
	s.mu.Unlock()

	if len(missing) == 0 {
		return
	}
	files, err := os.ReadDir(s.dir)
	if err != nil && !os.IsNotExist(err) {
		return
	}
	for _, f := range files {
		delete(missing, f.Name())
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	for name, hash := range missing {
		if e := s.blobs[hash]; e != nil && e.unused != nil && filepath.Base(e.path) == name {
			s.dropLocked(hash, e)
		}
	}
}

// trimLaterLocked starts trimming the cache to its budget. That happens in the background, because
// the caller may hold locks. Settle waits for it.
func (s *Store) trimLaterLocked() {
	s.trimDue = true
	if !s.trimming && !s.closed() {
		s.trimming = true
		go s.trim()
	}
}

func (s *Store) trim() {
	s.mu.Lock()
	defer s.mu.Unlock()

	for s.trimDue {
		s.trimDue = false
		s.mu.Unlock()
		s.budget.Trim()
		s.mu.Lock()
	}

	s.trimming = false
	s.removed.Broadcast()
}

// EvictWhenUnused removes blobs or trees from the cache as soon as nobody holds them. It ends their
// FreshTime, and keeps Retained ones from entering the cache.
func (c Cache) EvictWhenUnused(names []string) {
	c.s.eachOf(c.s.blobsOfAll(names), func(hash string, e *entry) {
		e.isRetained = false
		if !e.cached {
			return
		}

		fresh := e.freshHolds
		e.freshHolds = 0
		e.evictions++
		e.isEvicted = true
		c.s.holdLocked(hash, e, -fresh)
	})
}

func (s *Store) removeEvictedLocked(hash string, e *entry) {
	if e.kind == budget.Temp {
		s.removeLaterLocked(s.tempMarkerOf(hash))
	}
	s.dropLocked(hash, e)
	s.removeLaterLocked(e.path)
}

// Evict removes a fetched blob from the cache unless it is held, and also any partial download of
// it. For a tree, it removes what the last download has added. Call Settle to wait until the space
// is free.
func (c Cache) Evict(name string) {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()

	hashes := []string{name}
	if t := s.trees[name]; t != nil {
		hashes = append(slices.Clip(t.added), t.manifest().Hash)
	}

	for _, hash := range hashes {
		if e := s.blobs[hash]; e != nil && e.cached && e.holds == 0 {
			s.expireLocked(hash, e)
		}
		s.expireLocked(incoming+hash, s.blobs[incoming+hash])
	}
}
