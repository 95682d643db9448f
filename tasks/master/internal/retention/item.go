package retention

import (
	"iter"
	"math"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// forever is later than any time of Config.Clock.
const forever = time.Duration(math.MaxInt64)

// FetchGrace is how long the files of a task are protected after its client got the result. The
// client needs this time to fetch them.
const FetchGrace = 10 * time.Minute

// UnfetchedAge is how long the files of a detached run are protected if nobody fetches them.
const UnfetchedAge = 7 * 24 * time.Hour

// Item is an item of the retention: a run, or a task outside the journal. A run leaves the
// journal as a whole. If only the end of one of its tasks were removed, the next start would run this
// task again.
type Item struct {
	ID             tasks.ID // of the run, or of the task outside the journal
	Tasks          []tasks.ID
	Blocks         []Block       // instead of tasks, for a batch in the journal; then not nil
	Durable        bool          // in the journal
	HasFailed      bool          // a task has ended without success
	HadFiles       bool          // its tasks made files, which may have been removed since
	Unfetched      bool          // the run is detached, its tasks made files, and no client has said that it has them all
	Spare          bool          // a client has its outputs, which stay for a retry; see Run.KeepFetched
	EndedAt        time.Duration // when the last task ended, by Config.Clock
	protectedUntil time.Duration // the item is not removed before this time of Config.Clock
	Bytes          int64         // on disk, with the files
	recordBytes    int64         // on disk, without the files; set when the retention gets the item
	Why            string        // why the master has cancelled the tasks of a batch that have no result, if it has
	Cause          *tasks.Cause  // behind why
	CancelledBy    string        // the user who has cancelled these tasks, if one has
	// Files are held until the item is removed. A task without files has no entry.
	Files map[tasks.ID][]record.File
}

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
	e.HasFailed = t.Failed+t.Cancelled+t.Lost+t.Unsent > 0
}

// protection returns until when an item is protected, by Config.Clock, if its last client had the results at a time.
func (e *Item) protection(delivered time.Duration) time.Duration {
	switch {
	case e.Unfetched:
		return e.EndedAt + UnfetchedAge
	case len(e.Files) > 0:
		return delivered + FetchGrace
	}
	return 0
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
