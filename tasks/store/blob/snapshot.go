package blob

import (
	"errors"
	"maps"
	"os"
	"slices"

	"github.com/scagent/scagent/tasks/store/budget"
)

// Snapshot keeps the files of blobs on disk while they are copied, even if the blobs are removed. It covers each blob
// that is in use at any time from Store.Snapshot to Seal. It leaves out the unused part of the cache, except for the
// blobs from Temp.Keep.
type Snapshot struct {
	s *Store

	// Store.mu guards the fields below.
	paths    map[string]bool
	removed  []string // paths whose removal waits for Close
	isSealed bool
	isBroken bool // a full disk forced the removal of its files, which Err reports
}

// Snapshot begins a snapshot. The caller must close it.
func (s *Store) Snapshot() *Snapshot {
	s.mu.Lock()
	defer s.mu.Unlock()

	snap := &Snapshot{s: s, paths: map[string]bool{}}
	for hash, e := range s.blobs {
		snap.addLocked(hash, e)
	}

	s.snapshots = append(s.snapshots, snap)
	return snap
}

func (snap *Snapshot) addLocked(hash string, e *entry) {
	isOnlyCached := e.cached && e.holds == 0 && e.kind != budget.Temp
	if snap.isSealed || snap.isBroken || isOnlyCached || isPartialKey(hash) {
		return
	}

	snap.paths[e.path] = true
	if e.staged {
		snap.paths[snap.s.marksFile(hash)] = true
	}
	if e.kind == budget.Temp {
		snap.paths[snap.s.tempMarkerOf(hash)] = true
	}
}

// Seal stops adding blobs to the snapshot, and returns the paths of its files. Some may not exist,
// because marks are optional and a downloaded file may have been moved to a task.
func (snap *Snapshot) Seal() []string {
	snap.s.mu.Lock()
	defer snap.s.mu.Unlock()

	snap.isSealed = true
	return slices.Collect(maps.Keys(snap.paths))
}

// Err returns an error if the snapshot is incomplete, because the disk filled up and files that
// only the snapshot was keeping had to be removed.
func (snap *Snapshot) Err() error {
	snap.s.mu.Lock()
	defer snap.s.mu.Unlock()

	if snap.isBroken {
		return errors.New("its disk filled up in the meantime; hint: free some space there, then try again")
	}
	return nil
}

// breakSnapshotsLocked removes the files that only snapshots are keeping, and returns their total
// size. Without this, a full disk would cause one result after another to be removed without
// freeing any space.
func (s *Store) breakSnapshotsLocked() (freed int64) {
	for _, snap := range s.snapshots {
		for _, path := range snap.removed {
			if info, err := os.Stat(path); err == nil {
				freed += info.Size()
			}
		}

		if len(snap.removed) > 0 {
			s.removeLaterLocked(snap.removed...)
			snap.removed = nil
			snap.paths = nil
			snap.isBroken = true
		}
	}
	return freed
}

// Close removes the files that only the snapshot has kept.
func (snap *Snapshot) Close() {
	s := snap.s
	s.mu.Lock()
	defer s.mu.Unlock()

	s.snapshots = slices.DeleteFunc(s.snapshots, func(other *Snapshot) bool { return other == snap })
	if !s.closed() {
		s.removeLaterLocked(snap.removed...)
	}
}

// deferRemoval reports whether an open snapshot needs the file at path. If so, the snapshot removes
// the file when it is closed.
func (s *Store) deferRemoval(path string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()

	for _, snap := range s.snapshots {
		if snap.paths[path] {
			snap.removed = append(snap.removed, path)
			return true
		}
	}
	return false
}
