package laidout

import (
	"context"
	"errors"
	"os"
	"path/filepath"

	"github.com/scagent/scagent/tasks/store/changes"
)

// Dir is a laid-out directory. From Take until Return or Abandon it belongs to one goroutine.
type Dir struct {
	cache *Cache // constant
	name  string // constant; in the directory of the cache
	use   usage  // guarded by Cache.mu

	path      string // where it is now; empty: it is not made yet
	plan      *Plan
	has       map[string]*Entry // the entries on the disk
	opened    map[string]bool   // the directories that lack their mode, time and owner
	snapshot  *changes.Snapshot
	traces    []string // that repair has found
	isSealed  bool
	processes processList // at the start of the task
}

// MoveTo gives the directory the path of its attempt. If it reports false, the caller makes an empty directory there, and Lacks
// is true for all entries.
func (d *Dir) MoveTo(path string) (moved bool) {
	moved = d.path == d.idlePath() && os.Rename(d.path, path) == nil
	if !moved {
		d.reset()
	}
	d.path = path
	return moved
}

func (d *Dir) idlePath() string { return filepath.Join(d.cache.cfg.Dir, d.name) }

// reset removes the files of an idle directory, and forgets all entries.
func (d *Dir) reset() {
	if d.path == d.idlePath() {
		d.cache.removeFiles(d)
	}

	d.path = ""
	d.has = map[string]*Entry{}
	d.snapshot = changes.New(d.cache.trustsTimes())
	d.opened = map[string]bool{}
}

// Lacks reports whether the caller must write an entry of the plan.
func (d *Dir) Lacks(name string) bool { return d.has[name] == nil }

// HasFile reports whether a regular file was laid out under a name.
func (d *Dir) HasFile(name string) bool { return !d.Lacks(name) && d.has[name].Mode.IsRegular() }

// LacksEntry reports whether e is a part of the plan, and the caller must write it.
func (d *Dir) LacksEntry(e *Entry) bool { return d.Lacks(e.Name) && d.plan.entries[e.Name] == e }

// Seal completes the directory when the caller has written the missing entries. No program may run in it before.
func (d *Dir) Seal() error {
	err := d.edit(func(e *editor) error { return e.complete() })
	if errors.Is(err, errUnrecorded) { // it still serves this attempt
		return nil
	}

	d.isSealed = err == nil
	d.processes = listProcesses()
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
	if !d.isSealed || !d.moveToCache() {
		d.Abandon()
		return nil
	}

	d.traces = nil
	err := d.reclaim()
	traces = d.traces
	if err != nil {
		d.Abandon()
		return traces
	}
	d.cache.addIdle(ctx, d)
	return traces
}

// reclaim removes the traces of a task.
func (d *Dir) reclaim() error {
	isUsed, isUnknown := d.processes.findSurvivors(d.path)
	if isUsed {
		return errors.New("a process still uses the directory")
	}

	if err := d.edit((*editor).repair); err != nil || !isUnknown {
		return err
	}
	return d.renew()
}

func (d *Dir) moveToCache() bool {
	if info, err := os.Lstat(d.path); err != nil || !info.IsDir() { // the task has replaced it
		return false
	}

	os.Mkdir(d.cache.cfg.Dir, 0o700) // it usually exists
	if err := os.Rename(d.path, d.idlePath()); err != nil {
		return false
	}
	d.path = d.idlePath()
	return true
}

// Abandon leaves the directory to its attempt.
func (d *Dir) Abandon() {
	d.reset()
	d.cache.forget(d)
}

// isUsefulFor reports whether the entries that would serve a plan have minWeight.
func (d *Dir) isUsefulFor(p *Plan) bool {
	var weight int64
	for name, e := range d.has {
		if e.serves(p.entries[name]) {
			weight += e.weight()
		}
		if weight >= minWeight {
			return true
		}
	}
	return false
}
