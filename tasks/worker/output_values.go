package worker

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/store/budget"
)

// callValues has the cached results of the calls of each run, see package opaque. Only its executor can name them, so they
// are dead when the run ends. The zero value is ready for use.
type callValues struct {
	mu    sync.Mutex
	byRun map[budget.RunID]map[string]bool // hashes, and names of files that the master has yet to hash
}

// valuesOf returns the results that an attempt has got or made.
func valuesOf(t *tasks.Task, o *tasks.Outcome) (blobs []string) {
	if t.Callee == nil || opaque.ModeOf(t) == "" {
		return nil
	}

	for _, in := range t.Inputs {
		isHeld := in.Name == opaque.PartPrefix+in.Blob
		if isHeld || strings.HasPrefix(in.Name, opaque.ResultPrefix) {
			blobs = append(blobs, in.Blob)
		}
	}
	for _, f := range slices.Concat(o.Outputs, o.Temp) {
		if f.Name == opaque.ResultName {
			blobs = append(blobs, f.Blob)
		}
	}
	return blobs
}

func (v *callValues) add(run budget.RunID, blobs []string) {
	if len(blobs) == 0 {
		return
	}

	v.mu.Lock()
	defer v.mu.Unlock()

	if v.byRun == nil {
		v.byRun = map[budget.RunID]map[string]bool{}
	}
	if v.byRun[run] == nil {
		v.byRun[run] = map[string]bool{}
	}
	for _, blob := range blobs {
		v.byRun[run][blob] = true
	}
}

// rename follows a file into the cache.
func (v *callValues) rename(name, hash string) {
	v.mu.Lock()
	defer v.mu.Unlock()

	for _, blobs := range v.byRun {
		if blobs[name] {
			delete(blobs, name)
			blobs[hash] = true
		}
	}
}

// end returns the values of a run that no other run has.
func (v *callValues) end(run budget.RunID) []string {
	v.mu.Lock()
	defer v.mu.Unlock()

	dead := v.byRun[run]
	delete(v.byRun, run)

	for _, alive := range v.byRun {
		maps.DeleteFunc(dead, func(blob string, _ bool) bool { return alive[blob] })
	}
	return slices.Collect(maps.Keys(dead))
}

// forget leaves the values of a master to the budget. Its runs may go on, or end without a word.
func (v *callValues) forget(master string) {
	v.mu.Lock()
	defer v.mu.Unlock()

	maps.DeleteFunc(v.byRun, func(run budget.RunID, _ map[string]bool) bool { return run.Master == master })
}

// endRun releases what the worker has kept for a run.
func (w *Worker) endRun(run budget.RunID) {
	w.cfg.Budget.EndRun(run)

	if dead := w.values.end(run); len(dead) > 0 && w.cfg.Evict != nil {
		w.cfg.Evict(dead)
	}
}
