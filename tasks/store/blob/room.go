package blob

import "github.com/scagent/scagent/tasks/errno"

// SetRoom sets a function that frees disk space. The Store calls it when the disk is full, with the
// bytes that the rest of the blob needs, and retries the write if it returns true. If the end of a
// blob is unknown, the rest reaches up to its limit. SetRoom must be called before the Store is used.
func (s *Store) SetRoom(makeRoom func(bytes int64) bool) { s.makeRoom = makeRoom }

// roomFor asks the function of SetRoom to free n bytes, and reports whether it freed some space.
func (s *Store) roomFor(n int64) bool {
	return s.makeRoom != nil && s.makeRoom(n)
}

// Shrink removes all bases of KeepBases. Then it removes fetched blobs that nobody holds, the least recently
// used first, and then what broken transfers have left, until it has freed n bytes. It returns how many it has freed.
// Settle waits until their space is free.
func (s *Store) Shrink(n int64) (freed int64) {
	freed = s.TrimBases(0)

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed() {
		return freed
	}

	before := s.cached
	s.removeLaterLocked(s.trimLocked(before - n)...)
	freed += before - s.cached

	for key, e := range s.blobs {
		isLeftover := e.holds == 0 && (isPart(key) || e.staged)
		if freed < n && isLeftover {
			freed += e.size
			s.expireLocked(key, e)
		}
	}
	return freed
}

// write appends b to the file. If the disk is full, it asks for space for the rest of the blob, which
// includes b and has at most rest bytes.
func (in *inbound) write(b []byte, rest int64) error {
	for {
		n, err := in.writeOnce(b)
		if err == nil {
			return nil
		}

		b = b[n:]
		if !errno.DiskFull(err) || !in.s.roomFor(in.needs(b, rest)) {
			return in.s.writeError(err)
		}
	}
}

// needs returns the size of the rest of the blob, which begins with b and has at most limit bytes.
func (in *inbound) needs(b []byte, limit int64) int64 {
	if in.source == nil {
		return limit
	}
	n, known := in.source.remaining()
	if !known {
		return limit
	}
	return int64(len(b)) + n
}
