package blob

import (
	"errors"
	"maps"
	"os"
	"slices"

	"github.com/scagent/scagent/tasks/store/budget"
)

// Snapshot keeps the files of blobs on disk while they are copied, even if the blobs are removed. It covers each blob
// that is in use at any time from Store.Snapshot to Seal, and so leaves out the unused part of the cache.
type Snapshot struct {
	s *Store

	// Store.mu guards the fields below.
	paths    map[string]bool
	removed  []string // paths whose removal waits for Close
	isSealed bool
	isBroken bool // see Err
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
	if snap.isSealed || snap.isBroken || isOnlyCached || isPart(hash) {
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

// Seal returns the paths of the files. Some may not exist: marks are optional, and a download may move to its task.
func (snap *Snapshot) Seal() []string {
	snap.s.mu.Lock()
	defer snap.s.mu.Unlock()

	snap.isSealed = true
	return slices.Collect(maps.Keys(snap.paths))
}

// Err returns an error if a full disk has needed the space of files that only the snapshot kept.
func (snap *Snapshot) Err() error {
	snap.s.mu.Lock()
	defer snap.s.mu.Unlock()

	if snap.isBroken {
		return errors.New("its disk filled up in the meantime; hint: free some space there, then try again")
	}
	return nil
}

// breakSnapshotsLocked removes the files that only snapshots keep, and returns their bytes. Otherwise a full disk would remove
// one result after the other, and gain nothing.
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

// deferRemoval reports whether a snapshot needs a file. That snapshot then removes it.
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
