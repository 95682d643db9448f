// Package names indexes a master's jobs by name. It does no locking and no I/O.
//
// The index contains every named job, and the newest job of each submitter, which is an owner on one
// node. When the newest job of a name or of a submitter is removed, the index keeps a trace of it.
// This prevents a name from silently resolving to an older job, on this master or on another.
package names

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/google/btree"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// These limits on age and number apply only to traces that don't hide an older job on this master.
const (
	traceAge  = 90 * 24 * time.Hour
	maxTraces = 10_000
)

const treeDegree = 32

// Job is an entry in the index. A job is identified by the id of its first run.
type Job struct {
	Run  tasks.ID
	Name string
	Submitter
	Dir string // the directory on the submitting host; may be empty

	Trace *record.Trace // nil unless the job was removed
}

// Submitter identifies who submitted a job. Its fields are copied from tasks.Options.
type Submitter struct{ Owner, From string }

func (j *Job) sharesName(other *Job) bool {
	return j.Name == other.Name && j.Submitter == other.Submitter
}

func less(a, b *Job) bool {
	return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Owner, b.Owner), strings.Compare(a.From, b.From), a.Run.Compare(b.Run)) < 0
}

// Index finds one master's jobs by name and submitter.
type Index struct {
	byRun  map[tasks.ID]*Job
	byName *btree.BTreeG[*Job]
	newest map[Submitter]*Job
	traces []*Job // the oldest first
}

// New returns an empty Index.
func New() *Index {
	return &Index{byRun: map[tasks.ID]*Job{}, byName: btree.NewG(treeDegree, less), newest: map[Submitter]*Job{}}
}

// Add adds a job or a trace to the index, replacing any entry for the same run.
func (x *Index) Add(job Job) {
	j := x.byRun[job.Run]
	if j == nil {
		j = &Job{}
	}
	if job.Trace != nil && j.Trace == nil {
		x.traces = append(x.traces, j)
	}

	*j = job
	x.byRun[j.Run] = j
	if j.Name != "" {
		x.byName.ReplaceOrInsert(j)
	}

	older := j
	if newest := x.newest[j.Submitter]; newest == nil || newest.Run.Compare(j.Run) < 0 {
		x.newest[j.Submitter] = j
		older = newest
	}
	if older != nil && older != x.newest[j.Submitter] && older.Name == "" && older.Trace == nil {
		x.delete(older)
	}
}

func (x *Index) delete(j *Job) {
	delete(x.byRun, j.Run)
	x.byName.Delete(j)
}

// AddTrace adds the trace of a removed job to the index.
func (x *Index) AddTrace(run tasks.ID, t *record.Trace) {
	x.Add(Job{Run: run, Name: t.Name, Submitter: Submitter{t.Owner, t.From}, Trace: t})
}

// Trace returns the trace of a run, or nil.
func (x *Index) Trace(run tasks.ID) *record.Trace {
	if j := x.byRun[run]; j != nil {
		return j.Trace
	}
	return nil
}

// Remove removes a job from the index. If it was the newest job of its name or submitter, Remove
// leaves a trace and returns it. Otherwise it returns nil. now is the time on the master's clock.
func (x *Index) Remove(run tasks.ID, removal tasks.Removal, now time.Duration) *record.Trace {
	j := x.byRun[run]
	if j == nil || j.Trace != nil {
		return nil
	}
	if x.newest[j.Submitter] != j && !x.isNewestOfName(j) {
		x.delete(j)
		return nil
	}

	x.AddTrace(run, &record.Trace{Name: j.Name, Owner: j.Owner, From: j.From, Removal: removal, Clock: now})
	return j.Trace
}

func (x *Index) isNewestOfName(j *Job) bool {
	return j.Name != "" && !hasNeighbour(j, x.byName.AscendGreaterOrEqual)
}

// hasNeighbour reports whether the next job in one direction has the same name and submitter.
func hasNeighbour(j *Job, walk func(*Job, btree.ItemIteratorG[*Job])) (found bool) {
	walk(j, func(other *Job) bool {
		found = other != j && other.sharesName(j)
		return other == j
	})
	return found
}

// Prune removes the traces that are no longer needed, and returns their runs.
func (x *Index) Prune(now time.Duration) (removed []tasks.ID) {
	excess := len(x.traces) - maxTraces

	x.traces = slices.DeleteFunc(x.traces, func(j *Job) bool {
		if j.Trace == nil { // the job was added again
			return true
		}
		if x.needsTrace(j, now, len(removed) < excess) {
			return false
		}

		x.delete(j)
		removed = append(removed, j.Run)
		return true
	})
	return removed
}

func (x *Index) needsTrace(j *Job, now time.Duration, areTooMany bool) bool {
	switch {
	case x.newest[j.Submitter] == j, now < j.Trace.KeyUntil:
		return true
	case !x.isNewestOfName(j):
		return false
	case now-j.Trace.Clock < traceAge && !areTooMany:
		return true
	}
	return hasNeighbour(j, x.byName.DescendLessOrEqual)
}

// Find returns the jobs with the given name whose submitters are accepted by selects, newest first.
// If name is empty, it returns the newest job of each accepted submitter.
func (x *Index) Find(name string, selects func(Submitter) bool) (found []*Job) {
	if name == "" {
		found = slices.Collect(maps.Values(x.newest))
	}
	x.byName.AscendRange(&Job{Name: name}, &Job{Name: name + "\x00"}, func(j *Job) bool {
		found = append(found, j)
		return true
	})

	found = slices.DeleteFunc(found, func(j *Job) bool { return !selects(j.Submitter) })
	slices.SortFunc(found, func(a, b *Job) int { return b.Run.Compare(a.Run) })
	return found
}
