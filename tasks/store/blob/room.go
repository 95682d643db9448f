package blob

import (
	"errors"
	"io/fs"
	"os"

	"github.com/scagent/scagent/tasks/exec/errno"
)

// Disk manages the free space of the store's disk.
type Disk struct{ s *Store }

// roomFor asks Config.MakeRoom to free n bytes, and reports whether it freed some space.
func (s *Store) roomFor(n int64) bool {
	return s.makeRoom != nil && s.makeRoom(n)
}

// errDeleted means that a user has deleted the file of an incomplete blob.
var errDeleted = errors.New("blob store: the file was deleted during the transfer; hint: try again")

// makeFile calls create, which makes a file of the given size in the directory. It calls it again if a user has
// deleted the directory, or if the disk was full and the caches have made room.
func (s *Store) makeFile(size int64, create func() error) error {
	err := create()
	if errors.Is(err, fs.ErrNotExist) {
		os.Mkdir(s.dir, 0o700) // if this fails, create fails too
		err = create()
	}

	for errno.DiskFull(err) {
		if freed := s.budget.MakeRoom(max(size, 1)); freed == 0 {
			break
		}
		err = create()
	}
	return err
}

// Shrink tries to free n bytes, and returns how many it freed. It first removes all bases kept by
// KeptBases. Until it has freed enough, it then removes unused entries from all of the budget's
// caches, the least recently used first, and then the leftovers of broken transfers and the staged
// blobs that nobody holds. If all that frees nothing, it removes the files that only a Snapshot is
// keeping. Call Settle to wait until the space is free.
func (d Disk) Shrink(n int64) (freed int64) {
	s := d.s
	freed = s.Replica.TrimBases(0)
	freed += s.budget.Shrink(n)

	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed() {
		return freed
	}

	for key, e := range s.blobs {
		isLeftover := e.holds == 0 && (isPartialKey(key) || e.staged)
		if freed < n && isLeftover {
			freed += e.size
			s.expireLocked(key, e)
		}
	}

	if freed == 0 && n > 0 {
		return s.breakSnapshotsLocked()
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

// needs returns how many bytes of the blob remain to be written, including b. It returns limit if
// that is unknown.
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

// FreeProtected is budget.Budget.FreeProtected, for callers to whom Shrink has given nothing.
func (d Disk) FreeProtected(n int64) (freed int64) { return d.s.budget.FreeProtected(n) }

// Settle waits until the files of all removed blobs are gone and their space is free.
func (d Disk) Settle() {
	s := d.s
	s.mu.Lock()
	defer s.mu.Unlock()
	for len(s.removing) > 0 || s.trimming {
		s.removed.Wait()
	}
}
