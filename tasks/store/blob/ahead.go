package blob

import "os"

// CacheBytes returns the size of the cache.
func (s *Store) CacheBytes() int64 { return s.budget.Limit() }

// Arrived returns how many bytes of a blob its running Fetch has stored.
func (s *Store) Arrived(hash string) int64 {
	var path string
	s.mu.Lock()
	if t := s.fetching[hash]; t != nil {
		path = t.path
	}
	s.mu.Unlock()

	st, err := os.Stat(path)
	if err != nil {
		return 0
	}
	return st.Size()
}

// Evict removes a fetched blob, or what its broken download has left, unless it is held. Settle waits until the space
// is free.
func (s *Store) Evict(hash string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if e := s.blobs[hash]; e != nil && e.cached && e.holds == 0 {
		s.expireLocked(hash, e)
	}
	s.expireLocked(incoming+hash, s.blobs[incoming+hash])
}
