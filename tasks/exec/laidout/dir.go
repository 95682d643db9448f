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
	"github.com/scagent/scagent/tasks/store/filetree"
)

var (
	errInUse    = errors.New("a process still uses the directory")
	errReplaced = errors.New("the task has replaced the directory")
)

// Dir is a reusable work directory, together with a record of its entries. From Admit until Return
// or Abandon, only one goroutine may use it.
type Dir struct {
	cache *Cache // constant
	name  string // constant; its name inside Config.Dir
	use   usage  // guarded by Cache.mu

	keepsBytecode  bool  // constant
	bytecodeWeight int64 // the part of weight that is kept bytecode, which no plan includes

	path     string // where it is now, or "" if it doesn't exist yet
	plan     *Plan
	has      map[string]*Entry  // the entries on the disk
	weight   int64              // total weight of the entries in has
	pending  map[string]bool    // includes every name for which has and the plan differ
	missing  map[*List][]*Entry // cached by Missing; nil until its first call after MoveTo
	opened   map[string]bool    // directories whose mode, time and owner still have to be set
	snapshot *changes.Snapshot
	traces   []string // names that the task wrote, as found by repair
	scanned  int      // entries scanned so far, compared with maxScannedEntries
	isSealed bool

	findSurvivors survivorSearch // set at the start of the task
}

// survivorSearch examines the processes that have started since a task began. isUsed means that one
// of them is using the task's directory, which is now at dir. isUnknown means that one of them
// might be.
type survivorSearch func(dir string, user *process.User) (isUsed, isUnknown bool)

// MoveTo moves the directory to the path at which its attempt runs. If it returns false, the caller
// must create an empty directory there, and Lacks is true for all entries.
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

// addPending marks as pending each of the given entries for which the disk and the plan differ.
func (d *Dir) addPending(entries iter.Seq[*Entry]) {
	for e := range entries {
		if d.has[e.Name] != d.plan.entry(e.Name) {
			d.pending[e.Name] = true
		}
	}
}

// set records that e is on the disk under name. A nil e records that the name is absent.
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

// Missing returns the entries of list that the caller must write, as their positions in the packed
// tree, and their total size.
func (d *Dir) Missing(list *List) (extents []filetree.Extent, bytes int64) {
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

// Seal finishes the directory and records its state. Call it after writing the missing entries, and
// before any program runs in the directory.
func (d *Dir) Seal() error {
	if d.snapshot.Len() == 0 && len(d.pending) >= MinWatchedEntries {
		d.snapshot.Watch(d.path)
	}

	err := d.edit(func(e *editor) error { return e.complete() })
	if errors.Is(err, errUnrecorded) { // the directory can't be reused, but this attempt can still run in it
		return nil
	}

	d.isSealed = err == nil
	d.findSurvivors = d.cache.watchProcesses(d.path)
	return err
}

// Snapshot returns the state that Seal recorded, so that the caller can look for changes before
// calling Return. It returns nil if the record doesn't cover all entries.
func (d *Dir) Snapshot() *changes.Snapshot {
	if !d.isSealed || d.snapshot.Len() < len(d.has) {
		return nil
	}
	return d.snapshot
}

// Return gives the directory back to the cache once the attempt's programs have ended. Afterwards,
// the caller must remove whatever is left at the attempt's path. It returns the sorted names of the
// files and new directories that the programs wrote.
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

// reclaim moves the directory into the cache, and removes what its task changed.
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

// Abandon removes the directory from the cache's records. Its files stay where they are, for the
// attempt to remove.
func (d *Dir) Abandon() { d.drop(fallback.DirAbandoned, nil) }

func (d *Dir) drop(why fallback.Reason, err error) {
	d.noteFallback(why, err)

	d.plan = nil
	d.reset()
	d.cache.forget(d)
}

// isUsefulFor reports whether at least minWeight of the directory's entries could be reused for the
// plan p.
func (d *Dir) isUsefulFor(p *Plan) bool {
	var weight int64
	for name, e := range d.has {
		isEverywhere := e.IsFixture && e.Mode.IsDir() // unrelated plans have it too
		if !isEverywhere && e.serves(p.entry(name)) {
			weight += e.weight()
		}
		if weight >= minWeight {
			return true
		}
	}
	return false
}
