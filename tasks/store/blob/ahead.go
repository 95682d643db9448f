package blob

import (
	"os"
	"slices"
)

// CacheBytes returns the current size limit of the cache.
func (s *Store) CacheBytes() int64 { return s.budget.Limit() }

// Arrived returns how many bytes of a blob or tree a running Fetch has stored so far, or 0 if there
// is no such Fetch.
func (s *Store) Arrived(hash string) int64 {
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
				n -= member.Size - s.Arrived(member.Hash)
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

// Evict removes a fetched blob from the cache unless it is held, and also any partial download of
// it. For a tree, it removes what the last download has added. Call Settle to wait until the space
// is free.
func (s *Store) Evict(name string) {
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
