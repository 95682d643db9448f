package blob

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/holdings"
)

// Inventory returns the keys of cached blobs: first the ones in use, and then the most recently
// used. The argument most limits their number. It leaves out blobs below holdings.MinBytes, and the
// files of snapshots.
func (c Cache) Inventory(most int) (keys []holdings.Key) {
	s := c.s
	s.mu.Lock()
	defer s.mu.Unlock()

	add := func(hash string) {
		switch e := s.blobs[hash]; {
		case len(keys) >= most:
		case filetree.IsManifestName(hash):
			keys = append(keys, holdings.KeyOf(filetree.TreeName(hash)))
		case e.size >= holdings.MinBytes && e.kind != budget.Program:
			keys = append(keys, holdings.KeyOf(hash))
		}
	}

	for hash, e := range s.blobs {
		if e.cached && e.unused == nil {
			add(hash)
		}
	}
	for unused := s.unused.Back(); unused != nil && len(keys) < most; unused = unused.Prev() {
		add(unused.Value.(string))
	}
	return keys
}

// AddResult adds a staged blob to the cache, under the hash that its receiver has computed. This store
// never hashes it for that receiver's tasks, and only compares it with the checksum that it has sent.
// For anyone else, it is compared with the hash first, so the receiver need not be trusted.
// A file system without hard links caches nothing.
func (c Cache) AddResult(name, hash, receiver string) {
	s := c.s
	s.mu.Lock()
	result := s.blobs[name]
	isWanted := result != nil && result.staged && s.lacksLocked(hash)
	var kin *Kin
	if result != nil && tasks.IsHash(hash) {
		kin = result.kin
		result.cachedAs = hash
	}
	s.lastN++
	path := filepath.Join(s.dir, fmt.Sprintf("%s-%d%s", hash, s.lastN, cached))
	s.mu.Unlock()

	if !tasks.IsHash(hash) {
		return
	}
	if kin != nil {
		s.families.add(kin.Family, Member{hash, kin.Name})
	}
	if !isWanted {
		return
	}
	if err := os.Link(result.path, path); err != nil {
		return
	}

	s.mu.Lock()
	isWanted = s.lacksLocked(hash)
	if isWanted {
		e := &entry{path: path, size: result.size, cached: true, kind: budget.Result, label: result.label}
		if result.hasSentSum.Load() {
			e.source = receiver
			e.marks = result.marks
			e.passed = true // a process that has outlived its task may still have the file open
		}
		s.addLocked(hash, e)
	}
	s.mu.Unlock()

	if !isWanted {
		s.remove(path)
	}
}

// lacksLocked reports whether the store is open and the blob is neither stored nor being fetched.
func (s *Store) lacksLocked(hash string) bool {
	return !s.closed() && s.blobs[hash] == nil && s.fetching[hash] == nil
}
