package master

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// KeptQueue has the tasks in a journal that have not ended.
type KeptQueue struct {
	Tasks int
	ids   map[tasks.ID]bool // the ids of these tasks and of their runs

	blocks []taskBlock // with tasks of detached batches
}

// Has reports whether the task or run with the id is in the queue.
func (q *KeptQueue) Has(id tasks.ID) bool {
	return q.ids[id] || slices.ContainsFunc(q.blocks, func(b taskBlock) bool { return b.compare(id) == 0 })
}

// ReadQueue reads the tasks that have not ended from a journal that no Master uses. It does not
// change the journal.
func ReadQueue(j journal.Reader) (KeptQueue, error) {
	q, s := KeptQueue{ids: map[tasks.ID]bool{}}, scanner{Reader: j}
	detached := map[tasks.ID]bool{}
	for run, b := range s.records(kindRun, tasks.ID{}) {
		var rec runRecord
		if err := decodeRecord(b, &rec); err != nil {
			return q, fmt.Errorf("journal: run %s: %w", run, err)
		}
		detached[run] = rec.Stored && rec.Options.Detached && !rec.Stopped
		for _, t := range rec.Tasks {
			if _, err := j.Get(kindEnd, t.ID); errors.Is(err, journal.ErrNone) {
				q.Tasks++
				q.ids[t.ID], q.ids[run] = true, true
			} else {
				s.note(err)
			}
		}
	}
	if err := cmp.Or(s.err, q.readBlocks(j, detached)); err != nil {
		return q, fmt.Errorf("journal: %w", err)
	}
	return q, nil
}

// readBlocks adds the tasks of detached batches that have not ended.
func (q *KeptQueue) readBlocks(j journal.Reader, detached map[tasks.ID]bool) error {
	return j.Scan(kindBlock, tasks.ID{}, func(first tasks.ID, b []byte) error {
		var rec blockRecord
		if err := decodeRecord(b, &rec); err != nil || !detached[rec.Run] {
			return err
		}
		ended, err := endedInBlock(j, first, len(rec.Specs))
		if open := len(rec.Specs) - len(ended); open > 0 {
			q.Tasks += open
			q.ids[rec.Run] = true
			q.blocks = append(q.blocks, taskBlock{first: first, n: len(rec.Specs)})
		}
		return err
	})
}
