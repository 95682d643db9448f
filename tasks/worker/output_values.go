package worker

import (
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/store/budget"
)

// callValues tracks the cached results of the Python and Node.js calls in each job (see package
// opaque). Only the job's executor can refer to them, so they can be evicted when the job ends. The
// zero value is ready for use.
type callValues struct {
	mu    sync.Mutex
	byRun map[budget.RunID]map[string]bool // hashes, and names of files that the master has yet to hash
}

// valuesOf returns the blobs of the call results that an attempt received as inputs or produced.
func valuesOf(t *tasks.Task, o *tasks.Outcome) (blobs []string) {
	if t.Callee == nil || opaque.ModeOf(t) == "" {
		return nil
	}

	for _, in := range t.Inputs {
		isHeld := in.Name == opaque.ArgumentPrefix+in.Blob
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

// rename replaces a file's name with its hash, when the file is cached under that hash.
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

// end forgets a job, and returns the values that no other job uses.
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

// forget stops tracking the values of a master's jobs, and leaves their eviction to the disk
// budget. The jobs may continue, or end without the worker being told.
func (v *callValues) forget(master string) {
	v.mu.Lock()
	defer v.mu.Unlock()

	maps.DeleteFunc(v.byRun, func(run budget.RunID, _ map[string]bool) bool { return run.Master == master })
}

// endRun releases what the worker has kept for a job that has ended.
func (w *Worker) endRun(run budget.RunID) {
	w.cfg.Budget.EndRun(run)

	if dead := w.values.end(run); len(dead) > 0 && w.cfg.Evict != nil {
		w.cfg.Evict(dead)
	}
}
