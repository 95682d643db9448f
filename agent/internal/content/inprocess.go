package content

// This file makes the values of package inprocess look like temporary files.

// writeOut turns a value into a blob, if a process has it.
func (s *Store) writeOut(name string) {
	if err := s.InProcess.WriteOut(name); err != nil {
		s.Logger.Warn("agent: lost the result of a call", "err", err)
	}
}

// EvictValues removes the values of calls that no run needs, from the processes and from the cache.
func (s *Store) EvictValues(names []string) {
	s.InProcess.Drop(names)
	s.Blobs.EvictWhenUnused(names)
}

// HoldsTemp reports whether this node has a temporary file that is new or in use.
func (s *Store) HoldsTemp() bool { return !s.InProcess.IsEmpty() || s.Blobs.HoldsTemp() }
