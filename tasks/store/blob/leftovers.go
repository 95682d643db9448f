package blob

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/leftover"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// leftoversMarker, followed by a leftover.Set, names the file that contains the set's leftoverRecord
// as JSON.
const leftoversMarker = "leftovers-"

// unknownBoot is the value of currentBoot on systems that don't identify their boots.
const unknownBoot = "unknown"

// currentBoot returns a text that changes whenever the host starts.
var currentBoot = sync.OnceValue(func() string {
	id, _ := os.ReadFile("/proc/sys/kernel/random/boot_id") // only Linux has this file
	return cmp.Or(strings.TrimSpace(string(id)), unknownBoot)
})

// Failures keeps the changes of failed tasks.
type Failures struct{ s *Store }

// Leftovers describes the changes that a failed attempt leaves in the cache (package leftover).
// Those of a project's newest job are protected (budget.Protect), and the others are ordinary cache
// entries.
type Leftovers struct {
	Set       leftover.Set
	Project   string // equal for all jobs of a project
	Job, Task tasks.ID
	Until     time.Time // when the protection ends at the latest
}

// leftoverRecord is the part of a leftoverSet that outlasts the Store.
type leftoverRecord struct {
	Leftovers

	// UnsyncedIn is the boot in which the files were written, until they have been synced. After a
	// power cut, an unsynced file may have the right size and time, but contain zeros.
	UnsyncedIn string `json:",omitempty"`
}

// isIntact reports whether the files are known to contain what the task wrote.
func (r *leftoverRecord) isIntact() bool {
	return r.UnsyncedIn == "" || r.UnsyncedIn == currentBoot() && r.UnsyncedIn != unknownBoot
}

// leftoverSet is the state of a Leftovers. Store.mu guards it.
type leftoverSet struct {
	leftoverRecord
	saving sync.Mutex // held while the marker is written; lock it before Store.mu

	blobs      map[string]*entry
	isHeld     bool   // the set has one hold on each of its blobs
	endProtect func() // nil unless the budget has taken over those holds
}

// Leave moves a regular file into the cache as one of the blobs of l, and returns that blob. name is
// the file's path in its project. The blobs of l are held until the attempt in ctx ends.
//
// Leave doesn't read the file, unless it is on another file system. The set is synced in the
// background once the attempt has ended, and is lost if the machine crashes before that.
func (f Failures) Leave(ctx context.Context, l *Leftovers, path, name string) (tasks.Content, error) {
	s := f.s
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
		set = s.addLeftoversLocked(leftoverRecord{Leftovers: *l, UnsyncedIn: currentBoot()})
	}
	e := &entry{path: to, size: st.Size(), cached: true, label: phrase.Shorten(name, 80)}
	set.add(blob, e, st)
	s.addLocked(blob, e)
	s.mu.Unlock()

	if !isKnown {
		s.saveLeftovers(set)
		budget.ReleaseAtEnd(ctx, func() { s.protect(set) })
	}
	return tasks.Content{Blob: blob, Size: e.size}, nil
}

func (s *Store) addLeftoversLocked(r leftoverRecord) *leftoverSet {
	set := &leftoverSet{leftoverRecord: r, blobs: map[string]*entry{}, isHeld: true}
	s.leftovers[r.Set] = set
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

// saveLeftovers writes the marker of a set. If that fails, the next Open removes the blobs.
func (s *Store) saveLeftovers(set *leftoverSet) {
	set.saving.Lock()
	defer set.saving.Unlock()

	s.mu.Lock()
	text, _ := json.Marshal(set.leftoverRecord) // can't fail for this type
	s.mu.Unlock()

	marker := s.leftoversMarkerOf(set.Set)
	s.makeFile(1, func() error { return os.WriteFile(marker, text, 0o600) })

	s.mu.Lock()
	isForgotten := s.leftovers[set.Set] == nil
	s.mu.Unlock()
	if isForgotten {
		os.Remove(marker) // if this fails, the next Open removes it
	}
}

// syncLeftovers syncs the files of a complete set, and then records that in its marker. After an
// error, the set lasts only until the host restarts.
func (s *Store) syncLeftovers(set *leftoverSet) {
	var paths []string
	s.mu.Lock()
	for _, e := range set.blobs {
		paths = append(paths, e.path)
	}
	s.mu.Unlock()

	for _, err := range fsutil.SyncInDir(s.dir, paths, s.syncFile, s.syncDir) {
		if err != nil && !errors.Is(err, fs.ErrNotExist) { // a file may have been evicted
			return
		}
	}

	s.mu.Lock()
	set.UnsyncedIn = ""
	s.mu.Unlock()

	s.saveLeftovers(set)
	fsutil.SyncInDir(s.dir, []string{s.leftoversMarkerOf(set.Set)}, s.syncFile, s.syncDir)
}

// protect starts to sync a complete set, hands its holds to the budget, and ends the protection of
// the sets that a newer job has superseded.
func (s *Store) protect(set *leftoverSet) {
	s.mu.Lock()
	if set.UnsyncedIn != "" && !s.closed() {
		s.wg.Go(func() { s.syncLeftovers(set) })
	}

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
func (f Failures) Unprotect(id leftover.Set) {
	s := f.s
	s.mu.Lock()
	set := s.leftovers[id]
	if set == nil || set.endProtect == nil {
		s.mu.Unlock()
		return
	}
	set.Until = time.Time{}
	end := set.endProtect
	s.mu.Unlock()

	s.saveLeftovers(set)
	end()
}

// Remove removes what the earlier attempts of a task have left, and waits until the space
// is free.
func (f Failures) Remove(task tasks.ID) {
	s := f.s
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
		s.Failures.Unprotect(id)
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

// loadLeftoversLocked restores the sets of a previous Store, still without their blobs. It
// removes the markers of sets that may be damaged, so that their blobs are removed too.
func (s *Store) loadLeftoversLocked(files []fs.DirEntry) {
	for _, f := range files {
		id, isMarker := strings.CutPrefix(f.Name(), leftoversMarker)
		if !isMarker {
			continue
		}

		var r leftoverRecord
		marker := filepath.Join(s.dir, f.Name())
		text, err := os.ReadFile(marker)
		if err == nil {
			err = json.Unmarshal(text, &r)
		}
		if err != nil || !r.isIntact() {
			os.Remove(marker) // if this fails, the next Open tries again
			continue
		}

		r.Set = leftover.Set(id)
		s.addLeftoversLocked(r)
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
