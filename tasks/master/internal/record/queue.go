package record

import (
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Queue describes the tasks in a journal that haven't ended.
type Queue struct {
	Tasks int
	ids   map[tasks.ID]bool // the ids of these tasks and of their runs

	blocks []Span // the blocks of detached batches that contain open tasks
}

// Has reports whether the task or run with the id is in the queue.
func (q *Queue) Has(id tasks.ID) bool {
	return q.ids[id] || slices.ContainsFunc(q.blocks, func(b Span) bool { return b.Compare(id) == 0 })
}

// ReadQueue reads the tasks that have not ended from a journal that no master uses. It does not
// change the journal.
func ReadQueue(j journal.Reader) (Queue, error) {
	q := Queue{ids: map[tasks.ID]bool{}}
	s := Scanner{Reader: j}
	detached := map[tasks.ID]bool{}

	for run, b := range s.Records(KindRun, tasks.ID{}) {
		var rec Run
		if err := Decode(b, &rec); err != nil {
			return q, fmt.Errorf("journal: job %s: %w", run, err)
		}

		detached[run] = rec.Stored && rec.Options.Detached && !rec.Stopped
		for _, t := range rec.Tasks {
			if _, err := j.Get(KindEnd, t.ID); errors.Is(err, journal.ErrNone) {
				q.Tasks++
				q.ids[t.ID] = true
				q.ids[run] = true
			} else {
				s.Note(err)
			}
		}
	}

	if s.Err != nil {
		return q, fmt.Errorf("journal: %w", s.Err)
	}
	if err := q.readBlocks(j, detached); err != nil {
		return q, fmt.Errorf("journal: %w", err)
	}
	return q, nil
}

// readBlocks adds the tasks of detached batches that have not ended.
func (q *Queue) readBlocks(j journal.Reader, detached map[tasks.ID]bool) error {
	return j.Scan(KindBlock, tasks.ID{}, func(first tasks.ID, b []byte) error {
		var rec Block
		if err := Decode(b, &rec); err != nil || !detached[rec.Run] {
			return err
		}

		ended, err := Ended(j, Span{First: first, Len: len(rec.Specs)})
		if open := len(rec.Specs) - len(ended); open > 0 {
			q.Tasks += open
			q.ids[rec.Run] = true
			q.blocks = append(q.blocks, Span{First: first, Len: len(rec.Specs)})
		}
		return err
	})
}
