package content

// This file makes the values of package inprocess look like temporary files.

// writeOut stores the named value as a blob, if it is currently held in a process.
func (s *Store) writeOut(name string) {
	if err := s.InProcess.WriteOut(name); err != nil {
		s.Logger.Warn("agent: lost the result of a call", "err", err)
	}
}

// EvictValues removes call results that no job needs anymore, both from the processes that hold
// them and from the cache.
func (s *Store) EvictValues(names []string) {
	s.InProcess.Drop(names)
	s.Blobs.Cache.EvictWhenUnused(names)
}

// HoldsTemp reports whether this node has a temporary file that is new or in use.
func (s *Store) HoldsTemp() bool { return !s.InProcess.IsEmpty() || s.Blobs.Temp.IsAnyHeld() }
