package blob

import "os"

// CacheBytes returns the current size limit of the cache.
func (s *Store) CacheBytes() int64 { return s.budget.Limit() }

// Arrived returns how many bytes of a blob a running Fetch has stored so far, or 0 if there is no
// such Fetch.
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

// Evict removes a fetched blob from the cache unless it is held, and also any partial download of
// the blob. Call Settle to wait until the space is free.
func (s *Store) Evict(hash string) {
	s.mu.Lock()
	defer s.mu.Unlock()

	if e := s.blobs[hash]; e != nil && e.cached && e.holds == 0 {
		s.expireLocked(hash, e)
	}
	s.expireLocked(incoming+hash, s.blobs[incoming+hash])
}
