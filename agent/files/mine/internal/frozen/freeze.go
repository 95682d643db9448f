package frozen

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/agent/files/mine/internal/survey"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/store/changes"
)

// sectionsAtOnce is how many sections are updated concurrently. That keeps the CPUs busy while one section
// waits for its last large file, or for the disk.
const sectionsAtOnce = 4

// LargestCount is how many of the largest directories are listed in a message about the snapshot's
// size.
const LargestCount = 4

// Snapshot describes the stored copy of the files that a survey found.
type Snapshot struct {
	Listing catalog.Listing
	Digest  string            // covers files and variables, but not times or Python's caches
	Files   map[string]string // the path of each pack, by its hash

	// Changed lists the paths that changed while they were being frozen. If it is empty, the
	// snapshot is consistent.
	Changed []string
}

// Meter receives progress reports from Freeze. Done may be called from several goroutines.
type Meter interface {
	// Begin announces the bytes that have to be read.
	Begin(bytes int64)
	Done(bytes int64)
}

// Freeze stores what has changed in the files of a survey. On a full disk the error is syscall.ENOSPC.
func (s *Store) Freeze(ctx context.Context, found *survey.Survey, m Meter) (*Snapshot, error) {
	fingerprints := fingerprintsOf(found)
	states := make([]*state, len(found.Sections))
	updates := map[int]*update{}
	var unreadBytes int64

	for i, section := range found.Sections {
		dir := sectionDirOf(s.dir, section.Path)
		if states[i] = dir.currentState(fingerprints[i]); states[i] != nil {
			os.Chtimes(dir.file("state"), time.Time{}, time.Now()) // if this fails, the section expires and is frozen again
			continue
		}

		updates[i] = planUpdate(dir, found, section)
		unreadBytes += updates[i].unreadBytes()
	}

	s.removeUnused()
	if err := checkRoom(s.dir, updates); err != nil {
		return nil, err
	}
	m.Begin(unreadBytes)

	idle := newReaders(m)
	packBytes := packBytesFor(found)
	running, runCtx := errgroup.WithContext(ctx)
	running.SetLimit(sectionsAtOnce)

	for i, u := range updates {
		running.Go(func() (err error) {
			states[i], err = u.run(runCtx, fingerprints[i], packBytes, idle)
			return err
		})
	}
	if err := running.Wait(); err != nil {
		return nil, err
	}

	changed, err := changedDuring(ctx, found, updates)
	if err != nil {
		return nil, err
	}

	snap := snapshotOf(s.dir, found, states)
	snap.Changed = changed
	return snap, nil
}

// changedDuring returns the paths that changed while the updates ran. It skips the other sections,
// because their stored copies already matched the scan.
func changedDuring(ctx context.Context, found *survey.Survey, updates map[int]*update) ([]string, error) {
	var sections []*survey.Section
	var missed []string
	for _, u := range updates {
		sections = append(sections, u.section)
		missed = append(missed, slices.DeleteFunc(u.missed, isPythonCache)...)
	}
	clear(updates) // free the memory of their indexes

	changed, err := found.Changed(ctx, sections)
	if err != nil {
		return nil, err
	}

	changed = append(changed, missed...)
	slices.Sort(changed)
	return slices.Compact(changed), nil
}

// HasFilesOf reports whether the store already holds data for section from an earlier snapshot.
func (s *Store) HasFilesOf(section *survey.Section) bool {
	st := sectionDirOf(s.dir, section.Path).readState()
	return st != nil && st.Section.Bytes > 0
}

// Find returns the snapshot for a survey if the store in dir is already up to date, and nil
// otherwise. It changes nothing.
func Find(dir string, found *survey.Survey) *Snapshot {
	var states []*state
	for i, fingerprint := range fingerprintsOf(found) {
		st := sectionDirOf(dir, found.Sections[i].Path).currentState(fingerprint)
		if st == nil {
			return nil
		}
		states = append(states, st)
	}
	return snapshotOf(dir, found, states)
}

// currentState returns the section's stored state if it matches fingerprint, and nil otherwise. An
// empty fingerprint never matches.
func (d sectionDir) currentState(fingerprint string) *state {
	if st := d.readState(); st != nil && st.Fingerprint == fingerprint && fingerprint != "" {
		return st
	}
	return nil
}

func snapshotOf(store string, found *survey.Survey, states []*state) *Snapshot {
	snap := &Snapshot{Files: map[string]string{}}
	snap.Listing.Largest = found.Largest(LargestCount)

	digest := sha256.New()
	fmt.Fprintf(digest, "%q\n", found.Env)
	for i, st := range states {
		fmt.Fprintln(digest, st.Digest)
		snap.Listing.Sections = append(snap.Listing.Sections, st.Section)
		for _, pack := range st.Section.Packs {
			snap.Files[pack.Hash] = sectionDirOf(store, found.Sections[i].Path).file(pack.Hash)
		}
	}

	snap.Digest = fmt.Sprintf("sha256:%x", digest.Sum(nil))
	return snap
}

func fingerprintsOf(found *survey.Survey) []string {
	fingerprints := make([]string, len(found.Sections))

	var sections sync.WaitGroup
	for i, section := range found.Sections {
		sections.Go(func() { fingerprints[i] = fingerprintOf(section, found.Began) })
	}
	sections.Wait()
	return fingerprints
}

// fingerprintOf hashes the names and stamps of all files in a section. It returns "" if a file changed
// too recently for its stamp to be trusted.
func fingerprintOf(section *survey.Section, scanned time.Time) string {
	h := sha256.New()
	isSettled := true
	var b []byte

	section.Root.Walk("", func(_ string, e *survey.Entry) {
		isSettled = isSettled && !isTooNew(e, scanned)

		b = append(append(b[:0], e.Name...), 0)
		b = append(append(b, e.Target...), 0)
		for _, n := range []int64{int64(e.Mode), e.Size, e.Modified, e.Changed, int64(e.Inode), int64(len(e.Children))} {
			b = binary.AppendVarint(b, n)
		}
		h.Write(b)
	})

	if !isSettled {
		return ""
	}
	return hex.EncodeToString(h.Sum(nil))
}

// isTooNew reports whether a file changed so recently that it could change again without getting a
// new stamp. Programs are too large to reread for every job, so times are trusted on every file
// system, with a margin for a file server's clock. Times in the future are trusted too.
func isTooNew(e *survey.Entry, scanned time.Time) bool {
	isInFuture := e.LastChange().Sub(scanned) >= changes.CoarseTick
	return e.Mode.IsRegular() && !isInFuture && !changes.IsSettled(e.LastChange(), scanned.Add(-changes.CoarseTick))
}
