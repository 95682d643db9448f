package laidout

import (
	"context"
	"errors"
	"iter"
	"os"
	"path/filepath"
	"time"

	"github.com/scagent/scagent/tasks/exec/process"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/changes"
	"github.com/scagent/scagent/tasks/store/tree"
)

var (
	errInUse    = errors.New("a process still uses the directory")
	errReplaced = errors.New("the task has replaced the directory")
)

// Dir is a laid-out directory. From Admit until Return or Abandon it belongs to one goroutine.
type Dir struct {
	cache *Cache // constant
	name  string // constant; in the directory of the cache
	use   usage  // guarded by Cache.mu

	keepsBytecode  bool  // constant
	bytecodeWeight int64 // the part of weight that no plan has

	path     string // where it is now; empty: it is not made yet
	plan     *Plan
	has      map[string]*Entry  // the entries on the disk
	weight   int64              // of has
	pending  map[string]bool    // includes each name for which has and the plan differ
	missing  map[*List][]*Entry // of Missing; nil until its first call after MoveTo
	opened   map[string]bool    // the directories that lack their mode, time and owner
	snapshot *changes.Snapshot
	traces   []string // that repair has found
	scanned  int      // entries, see maxScannedEntries
	isSealed bool

	findSurvivors survivorSearch // set at the start of the task
}

// survivorSearch examines the processes that have started since a task did. isUsed means that one of
// them uses the task's directory, which is now at dir. isUnknown means that one of them might.
type survivorSearch func(dir string, user *process.User) (isUsed, isUnknown bool)

// MoveTo gives the directory the path of its attempt. If it reports false, the caller makes an empty directory there, and Lacks
// is true for all entries.
func (d *Dir) MoveTo(path string) (moved bool) {
	if d.path == d.idlePath() {
		err := os.Rename(d.path, path)
		if err != nil {
			d.noteFallback(fallback.DirError, err)
		}
		moved = err == nil
	}

	if !moved {
		d.reset()
	}
	d.path = path
	d.missing = nil
	return moved
}

func (d *Dir) idlePath() string { return filepath.Join(d.cache.cfg.Dir, d.name) }

// reset removes the files of an idle directory, and forgets all entries.
func (d *Dir) reset() {
	if d.snapshot != nil {
		d.snapshot.Close()
	}
	if d.path == d.idlePath() {
		d.cache.removeFiles(d)
	}

	d.path = ""
	d.has = map[string]*Entry{}
	d.weight = 0
	d.bytecodeWeight = 0
	d.snapshot = changes.New(d.cache.trustsTimes())
	d.opened = map[string]bool{}

	d.pending = map[string]bool{}
	if d.plan != nil {
		d.addPending(d.plan.all)
	}
}

// addPending notes those of some entries for which the disk and the plan differ.
func (d *Dir) addPending(entries iter.Seq[*Entry]) {
	for e := range entries {
		if d.has[e.Name] != d.plan.entry(e.Name) {
			d.pending[e.Name] = true
		}
	}
}

// set records an entry on the disk, or its absence for nil.
func (d *Dir) set(name string, e *Entry) {
	if had := d.has[name]; had != nil {
		d.addWeight(had, -had.weight())
		delete(d.has, name)
	}

	if e != nil {
		d.addWeight(e, e.weight())
		d.has[name] = e
	}
}

func (d *Dir) addWeight(e *Entry, weight int64) {
	d.weight += weight
	if e.isBytecode {
		d.bytecodeWeight += weight
	}
}

// Lacks reports whether the caller must write an entry of the plan.
func (d *Dir) Lacks(name string) bool { return d.has[name] == nil }

// HasFile reports whether a regular file was laid out under a name.
func (d *Dir) HasFile(name string) bool { return !d.Lacks(name) && d.has[name].Mode.IsRegular() }

// Missing returns the places and the size of the entries of a list that the caller must write.
func (d *Dir) Missing(list *List) (extents []tree.Extent, bytes int64) {
	if d.missing == nil {
		d.missing = map[*List][]*Entry{}
		for name := range d.pending {
			if e := d.plan.entry(name); e != nil && d.Lacks(name) {
				d.missing[e.list] = append(d.missing[e.list], e)
			}
		}
	}

	for _, e := range d.missing[list] {
		extents = append(extents, e.extent)
		bytes += e.Bytes
	}
	sortExtents(extents)
	return extents, bytes
}

// HasTimesAfter reports whether an entry of the plan was modified after t.
func (d *Dir) HasTimesAfter(t time.Time) bool { return d.plan.newest.After(t) }

// Seal completes the directory when the caller has written the missing entries. No program may run in it before.
func (d *Dir) Seal() error {
	if d.snapshot.Len() == 0 && len(d.pending) >= MinWatchedEntries {
		d.snapshot.Watch(d.path)
	}

	err := d.edit(func(e *editor) error { return e.complete() })
	if errors.Is(err, errUnrecorded) { // it still serves this attempt
		return nil
	}

	d.isSealed = err == nil
	d.findSurvivors = d.cache.watchProcesses(d.path)
	return err
}

// Snapshot returns the state at Seal, for comparisons before Return. It is nil unless it has all entries.
func (d *Dir) Snapshot() *changes.Snapshot {
	if !d.isSealed || d.snapshot.Len() < len(d.has) {
		return nil
	}
	return d.snapshot
}

// Return takes the directory from its attempt, whose programs have ended. Afterwards the caller removes whatever is at its path.
// It returns the sorted names of the files and new directories that the programs have written.
func (d *Dir) Return(ctx context.Context) (traces []string) {
	d.traces = nil
	err := d.reclaim()
	traces = d.traces

	switch {
	case errors.Is(err, errInUse):
		d.drop(fallback.DirInUse, nil)
	case err != nil:
		d.drop(fallback.DirError, err)
	default:
		d.cache.addIdle(ctx, d)
	}
	return traces
}

// reclaim moves the directory to the cache, and removes the traces of its task.
func (d *Dir) reclaim() error {
	if !d.isSealed {
		return errUnrecorded
	}
	if err := d.moveToCache(); err != nil {
		return err
	}

	isUsed, isUnknown := d.findSurvivors(d.path, d.cache.cfg.User)
	if isUsed {
		return errInUse
	}

	if err := d.edit((*editor).repair); err != nil || !isUnknown {
		return err
	}
	return d.renew()
}

func (d *Dir) moveToCache() error {
	if info, err := os.Lstat(d.path); err != nil || !info.IsDir() {
		return errReplaced
	}

	os.Mkdir(d.cache.cfg.Dir, 0o700) // it usually exists
	if err := os.Rename(d.path, d.idlePath()); err != nil {
		return err
	}
	d.path = d.idlePath()
	return nil
}

// Abandon leaves the directory to its attempt.
func (d *Dir) Abandon() { d.drop(fallback.DirAbandoned, nil) }

func (d *Dir) drop(why fallback.Reason, err error) {
	d.noteFallback(why, err)

	d.plan = nil
	d.reset()
	d.cache.forget(d)
}

// isUsefulFor reports whether the entries that would serve a plan have minWeight.
func (d *Dir) isUsefulFor(p *Plan) bool {
	var weight int64
	for name, e := range d.has {
		if e.serves(p.entry(name)) {
			weight += e.weight()
		}
		if weight >= minWeight {
			return true
		}
	}
	return false
}
