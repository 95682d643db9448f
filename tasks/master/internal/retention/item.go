package retention

import (
	"iter"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/project"
)

// Item is an item of the retention: a run, or a task outside the journal. A run leaves the
// journal as a whole. If only the end of one of its tasks were removed, the next start would run this
// task again.
type Item struct {
	ID       tasks.ID // of the run, or of the task outside the journal
	Schedule tasks.ID // that has started the run, or zero
	Tasks    []tasks.ID
	Blocks   []Block // instead of tasks, for a batch in the journal; then not nil

	// Files are held by the item. A task without files has no entry.
	Files map[tasks.ID][]record.File

	Bytes       int64 // on disk, with the files
	recordBytes int64 // on disk, without the files; set when the retention gets the item

	// These are times of Config.Clock.
	EndedAt      time.Duration // of the last task
	clientLeftAt time.Duration

	// These describe the tasks of a batch that were cancelled, and have no result.
	Why         string
	Cause       *tasks.Cause
	CancelledBy string

	Durable   bool // in the journal
	HasFailed bool // a task has ended without success
	HadFiles  bool // its tasks made files, which may have been removed since
	HasOutput bool // the run is detached, and its tasks have printed or returned something
	Unfetched bool // the run is detached, its tasks made files, and no client has said that it has them all
	Spare     bool // a client has its outputs, which stay for a retry; see Run.KeepFetched

	unasked map[tasks.ID]bool // the tasks whose only output is project.KeptChanges

	hasClient bool
	isFetched bool // its last client has the files
	isOverdue bool // the Owner knows that
	isRemoved bool
	standing  rules.Standing // of its job, at the last review
}

// SetSchedule sets Schedule from the options of the run.
func (e *Item) SetSchedule(o *tasks.Options) {
	if o.Start != nil {
		e.Schedule = o.Start.Schedule
	}
}

func (e *Item) taskCount() int { return len(e.Tasks) + len(e.Blocks) }

func (e *Item) bulkBytes() int64 { return e.Bytes - e.recordBytes }

// Block has tasks with consecutive ids.
type Block struct {
	record.Span
	Loaded bool            // its tasks that have not ended are in memory
	Inputs []tasks.Content // held until it is loaded
}

// SpansOf returns the ranges of ids that blocks have.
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
				if !yield(b.First.Plus(n)) {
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

// hasWantedFiles reports whether a client may be on its way to some files of the item.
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

// KeepInputs adds the inputs of blocks that were not loaded to the files, so that their cancelled tasks can be run again.
func (e *Item) KeepInputs() {
	for i, block := range e.Blocks {
		for _, c := range block.Inputs {
			e.AddInputs(block.First, &c)
		}
		e.Blocks[i].Inputs = nil
	}
}

// ApplyTotals sets what the totals of an ended run say about its item.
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

// isAmong reports whether the run of an item, or one of its tasks, is a key of ids.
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

// forgotten returns the tasks of an item for the history.
func (e *Item) forgotten() []tasks.ID {
	return slices.AppendSeq(slices.Clone(e.Tasks), EachID(e.Blocks))
}

// Locate returns how many tasks the blocks have before one with an id, and in all. e may be nil.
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
