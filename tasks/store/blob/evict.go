package blob

// CacheBytes returns the size of the cache.
func (s *Store) CacheBytes() int64 { return s.cache }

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
