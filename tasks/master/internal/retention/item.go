package retention

import (
	"iter"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/project"
)

// Item is the unit that retention keeps or removes: a run, or a task that isn't in the journal. A
// run is always removed as a whole. If only one task's result were removed, the agent would run
// that task again after a restart.
type Item struct {
	ID       tasks.ID // the run's id, or the task's if it isn't in the journal
	Schedule tasks.ID // the schedule that started the run, or zero
	Tasks    []tasks.ID
	Blocks   []Block // non-nil for a batch in the journal, which doesn't use Tasks

	// Files lists the files that the item keeps alive, by task. A task without files has no entry.
	Files map[tasks.ID][]record.File

	Bytes       int64 // size on disk, including the files
	recordBytes int64 // size on disk without the files; set when the item is added to the Store

	// These times are readings of Config.Clock.
	EndedAt      time.Duration // when the last task ended
	clientLeftAt time.Duration

	// These describe the tasks of a batch that were cancelled, and have no result.
	Why         string
	Cause       *tasks.Cause
	CancelledBy string

	Durable   bool // it is stored in the journal
	HasFailed bool // a task has ended without success
	HadFiles  bool // it has had output or input files, which may have been removed since
	HasOutput bool // the run is detached, and its tasks have printed or returned something
	Unfetched bool // the run is detached and made files, and no client has confirmed fetching them all
	Spare     bool // its outputs were fetched, but are kept for a retry; see Run.KeepFetched

	unasked map[tasks.ID]bool // the tasks whose only output is project.KeptChanges

	Trees     []string    // its input directories that are in the cache, which they leave at a restart
	Project   *ProjectJob // nil unless its only task has a project
	Producers []tasks.ID  // the jobs and tasks whose files it has used

	hasClient bool
	isFetched bool // its last client has fetched the files
	isOverdue bool // the Owner has been told that it is overdue
	isRemoved bool
	standing  rules.Standing // its job's standing at the last review
}

// SetSchedule sets Schedule from the options of the run.
func (e *Item) SetSchedule(o *tasks.Options) {
	if o.Start != nil {
		e.Schedule = o.Start.Schedule
	}
}

func (e *Item) taskCount() int { return len(e.Tasks) + len(e.Blocks) }

func (e *Item) bulkBytes() int64 { return e.Bytes - e.recordBytes }

// Block describes one block of a stored batch, whose tasks have consecutive ids.
type Block struct {
	record.Span
	Loaded bool            // its unfinished tasks are in memory
	Inputs []tasks.Content // the tasks' inputs, held until the block is loaded
}

// SpansOf returns the id range of each block.
func SpansOf(blocks []Block) []record.Span {
	spans := make([]record.Span, len(blocks))
	for i, b := range blocks {
		spans[i] = b.Span
	}
	return spans
}

// EachID yields the ids of the tasks in blocks.
func EachID(blocks []Block) iter.Seq[tasks.ID] {
	return func(yield func(tasks.ID) bool) {
		for _, b := range blocks {
			for n := range b.Len {
				if !yield(taskid.Plus(b.First, n)) {
					return
				}
			}
		}
	}
}

// AddOutputs adds the files that a task made.
func (e *Item) AddOutputs(id tasks.ID, files []tasks.OutputFile) {
	for _, f := range files {
		if f.Blob != "" {
			e.AddFile(id, record.File{Blob: f.Blob, Size: f.Size})
		}
	}

	if len(files) > 0 && !project.HasResults(files) {
		if e.unasked == nil {
			e.unasked = map[tasks.ID]bool{}
		}
		e.unasked[id] = true
	}
}

// hasWantedFiles reports whether the item has files that a client may still be about to fetch.
func (e *Item) hasWantedFiles() bool {
	for id := range e.Files {
		if !e.unasked[id] {
			return !e.isFetched
		}
	}
	return false
}

// AddInputs adds contents that a task needs when it is run again.
func (e *Item) AddInputs(id tasks.ID, inputs ...*tasks.Content) {
	for _, c := range inputs {
		e.AddFile(id, record.File{Blob: c.Blob, Size: c.Size, Input: true})
	}
}

func (e *Item) AddFile(id tasks.ID, f record.File) {
	if e.Files == nil {
		e.Files = map[tasks.ID][]record.File{}
	}

	e.HadFiles = true
	e.Files[id] = append(e.Files[id], f)
	e.Bytes += f.Size
}

// EachFile calls do with each file of the item.
func (e *Item) EachFile(do func(*tasks.Content)) {
	for _, files := range e.Files {
		for _, f := range files {
			do(f.Content())
		}
	}
}

// KeepInputs adds the inputs of blocks that were never loaded to e.Files, so that their cancelled
// tasks can be retried.
func (e *Item) KeepInputs() {
	for i, block := range e.Blocks {
		for _, c := range block.Inputs {
			e.AddInputs(block.First, &c)
		}
		e.Blocks[i].Inputs = nil
	}
}

// ApplyTotals initializes e from the stored totals of its ended run.
func (e *Item) ApplyTotals(t *record.Totals) {
	e.EndedAt = t.Clock
	e.Bytes = t.Bytes
	e.Unfetched = t.Unfetched
	e.HasOutput = t.HasOutput
	e.HasFailed = t.Failed+t.Cancelled+t.Lost+t.Unsent > 0
}

// OutputBytes returns the size of the stored files that the tasks of the item made.
func (e *Item) OutputBytes() (n int64) {
	for _, files := range e.Files {
		for _, f := range files {
			if !f.Input {
				n += f.Size
			}
		}
	}
	return n
}

// isAmong reports whether ids contains the id of e or of one of its tasks.
func (e *Item) isAmong(ids map[tasks.ID]int) bool {
	if len(ids) == 0 {
		return false
	}

	isKey := func(id tasks.ID) bool { return ids[id] > 0 }
	if isKey(e.ID) || slices.ContainsFunc(e.Tasks, isKey) {
		return true
	}

	for _, block := range e.Blocks {
		for id := range ids {
			if block.Compare(id) == 0 {
				return true
			}
		}
	}
	return false
}

// forgotten returns the ids of all of e's tasks, for the history event that reports their removal.
func (e *Item) forgotten() []tasks.ID {
	return slices.AppendSeq(slices.Clone(e.Tasks), EachID(e.Blocks))
}

// Locate finds a task in e's blocks. It returns the number of tasks before it, and the total number
// of tasks in the blocks. e may be nil.
func (e *Item) Locate(id tasks.ID) (before, all int, found bool) {
	if e == nil {
		return 0, 0, false
	}

	for _, block := range e.Blocks {
		if n, has := block.Position(id); has {
			before, found = all+n, true
		}
		all += block.Len
	}
	return before, all, found
}
