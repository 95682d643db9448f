package blob

import (
	"context"
	"encoding/json"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// leftoversMarker, followed by a leftover.Set, names the file that contains the set's Leftovers as
// JSON.
const leftoversMarker = "leftovers-"

// Leftovers describes the changes that a failed attempt leaves in the cache (package leftover).
// Those of a project's newest job are protected (budget.Protect), and the others are ordinary cache
// entries.
type Leftovers struct {
	Set       leftover.Set
	Project   string // equal for all jobs of a project
	Job, Task tasks.ID
	Until     time.Time // when the protection ends at the latest
}

// leftoverSet is the state of a Leftovers. Store.mu guards it.
type leftoverSet struct {
	Leftovers
	blobs      map[string]*entry
	isHeld     bool   // the set has one hold on each of its blobs
	endProtect func() // nil unless the budget has taken over those holds
}

// Leave moves a regular file into the cache as one of the blobs of l, and returns that blob. name is
// the file's path in its project. The blobs of l are held until the attempt in ctx ends.
//
// Leave doesn't read the file, unless it is on another file system, and doesn't sync it. After a
// crash of the machine, only its size can show that it is incomplete.
func (s *Store) Leave(ctx context.Context, l *Leftovers, path, name string) (tasks.Content, error) {
	if s.closed() {
		return tasks.Content{}, ErrClosed
	}

	blob := l.Set.Blob(name)
	to := filepath.Join(s.dir, blob+"-0"+cached)
	st, err := os.Lstat(path)
	if err == nil {
		err = s.makeFile(st.Size(), func() error { return moveFile(path, to) })
	}
	if err == nil {
		st, err = os.Lstat(to) // a copy has another time
	}
	if err != nil {
		return tasks.Content{}, s.writeError(err)
	}

	s.mu.Lock()
	set, isKnown := s.leftovers[l.Set]
	if !isKnown {
		set = s.addLeftoversLocked(*l)
	}
	e := &entry{path: to, size: st.Size(), cached: true, label: tasks.Shorten(name, 80)}
	set.add(blob, e, st)
	s.addLocked(blob, e)
	s.mu.Unlock()

	if !isKnown {
		s.saveLeftovers(*l)
		budget.ReleaseAtEnd(ctx, func() { s.protect(set) })
	}
	return tasks.Content{Blob: blob, Size: e.size}, nil
}

func (s *Store) addLeftoversLocked(l Leftovers) *leftoverSet {
	set := &leftoverSet{Leftovers: l, blobs: map[string]*entry{}, isHeld: true}
	s.leftovers[l.Set] = set
	return set
}

// add makes e, which isn't in the store yet, a blob of the set. st describes its file.
func (set *leftoverSet) add(blob string, e *entry, st fs.FileInfo) {
	e.kind = budget.Result
	e.marks = func() ([]byte, error) { return nil, notFound(blob) }
	e.leftovers = set
	e.compared = comparison{file: st}
	if set.isHeld {
		e.holds++
	}
	set.blobs[blob] = e
}

func (s *Store) leftoversMarkerOf(set leftover.Set) string {
	return filepath.Join(s.dir, leftoversMarker+string(set))
}

// saveLeftovers writes the marker of l. If that fails, the next Open removes the blobs.
func (s *Store) saveLeftovers(l Leftovers) {
	text, _ := json.Marshal(l) // can't fail for this type
	s.makeFile(1, func() error { return os.WriteFile(s.leftoversMarkerOf(l.Set), text, 0o600) })
}

// protect hands the holds of a complete set to the budget, and ends the protection of the sets that
// a newer job has superseded.
func (s *Store) protect(set *leftoverSet) {
	s.mu.Lock()
	var bytes int64
	for _, e := range set.blobs {
		bytes += e.diskBytes()
	}
	set.endProtect = s.budget.Protect(time.Until(set.Until), bytes, func() { s.releaseLeftovers(set) })

	var ends []func()
	for _, other := range s.leftovers {
		switch {
		case other.supersedes(set):
			ends = append(ends, set.endProtect)
		case set.supersedes(other) && other.endProtect != nil:
			ends = append(ends, other.endProtect)
		}
	}
	s.mu.Unlock()

	for _, end := range ends {
		end()
	}
}

// supersedes reports whether set takes the protection away from other. A set with a single blob has
// only the tree of changes, which its master usually stores too. So a quick failed test doesn't
// expose the model that an earlier job has left.
func (set *leftoverSet) supersedes(other *leftoverSet) bool {
	isNewer := set.Project == other.Project && set.Job.Compare(other.Job) > 0
	return isNewer && (len(set.blobs) > 1 || len(other.blobs) == 1)
}

func (s *Store) releaseLeftovers(set *leftoverSet) {
	s.mu.Lock()
	defer s.mu.Unlock()

	set.isHeld = false
	set.endProtect = nil
	for blob := range set.blobs {
		s.releaseLocked(blob)
	}
}

// Unprotect turns the blobs of a set into ordinary cache entries, because they have been fetched.
func (s *Store) Unprotect(id leftover.Set) {
	s.mu.Lock()
	set := s.leftovers[id]
	if set == nil || set.endProtect == nil {
		s.mu.Unlock()
		return
	}
	set.Until = time.Time{}
	l, end := set.Leftovers, set.endProtect
	s.mu.Unlock()

	s.saveLeftovers(l)
	end()
}

// FreeProtected is budget.Budget.FreeProtected, for callers to whom Shrink has given nothing.
func (s *Store) FreeProtected(n int64) (freed int64) { return s.budget.FreeProtected(n) }

// RemoveLeftovers removes what the earlier attempts of a task have left, and waits until the space
// is free.
func (s *Store) RemoveLeftovers(task tasks.ID) {
	var sets []leftover.Set
	var blobs []string

	s.mu.Lock()
	for id, set := range s.leftovers {
		if set.Task == task {
			sets = append(sets, id)
			blobs = slices.AppendSeq(blobs, maps.Keys(set.blobs))
		}
	}
	s.mu.Unlock()

	for _, id := range sets {
		s.Unprotect(id)
	}
	for _, blob := range blobs {
		evictable{s}.Remove(blob)
	}
}

// forgetLeftoverLocked removes a blob from its set, and the set along with its last blob.
func (s *Store) forgetLeftoverLocked(blob string, set *leftoverSet) {
	delete(set.blobs, blob)
	if len(set.blobs) > 0 {
		return
	}

	delete(s.leftovers, set.Set)
	if !s.closed() {
		s.removeLaterLocked(s.leftoversMarkerOf(set.Set))
	}
}

// verifyLeftover checks that a blob's file hasn't been written to. That is possible if it has
// another hard link, for example in a package manager's cache.
func (s *Store) verifyLeftover(blob string, e *entry, f *os.File) error {
	now, err := f.Stat()
	if err != nil {
		return fmt.Errorf("blob %s: %w", blob, err)
	}

	if now.Size() != e.size || !now.ModTime().Equal(e.compared.file.ModTime()) {
		return s.noteDamage(blob, e)
	}
	return nil
}

// loadLeftoversLocked restores the sets of a previous Store, still without their blobs.
func (s *Store) loadLeftoversLocked(files []fs.DirEntry) {
	for _, f := range files {
		id, isMarker := strings.CutPrefix(f.Name(), leftoversMarker)
		if !isMarker {
			continue
		}

		l := Leftovers{}
		if text, err := os.ReadFile(filepath.Join(s.dir, f.Name())); err == nil {
			json.Unmarshal(text, &l) // the blobs behind a damaged marker are only unprotected
		}
		l.Set = leftover.Set(id)
		s.addLeftoversLocked(l)
	}
}

// protectLoaded protects the sets that loadLeftoversLocked has restored, and removes the markers of
// those that have no blobs.
func (s *Store) protectLoaded() {
	s.mu.Lock()
	sets := slices.SortedFunc(maps.Values(s.leftovers), func(a, b *leftoverSet) int { return a.Job.Compare(b.Job) })
	for _, set := range sets {
		s.forgetLeftoverLocked("", set)
	}
	s.mu.Unlock()

	for _, set := range sets {
		s.protect(set)
	}
}
