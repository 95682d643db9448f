package archive

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// PageTasks is how many tasks a listing reads at a time. The master's lock is released between
// pages.
const PageTasks = 256

// listing is a Query that is being answered, with the Archive that it reads from.
type listing struct {
	Query
	ar *Archive

	// The last blocks whose run has passed or failed the filters for the owner and the key.
	accepted, rejected record.Span
}

// List returns the tasks that q selects, in order of submission. If there is an error, it still
// returns the tasks that it could read.
func (ar *Archive) List(q Query) ([]tasks.Result, error) {
	if q.Limit <= 0 {
		return nil, nil
	}
	l := &listing{Query: q, ar: ar}

	// Reading in this order misses no task: a task that moves on after one list was made appears in
	// a later one.
	waiting := l.waiting()
	open := l.inMemory()
	ended, err := l.ended()

	rs := SortAndLimit(&l.Query, slices.Concat(ended, open, waiting), func(r *tasks.Result) tasks.ID { return r.ID })
	if l.Newest {
		slices.Reverse(rs)
	}

	list := make([]tasks.Result, len(rs))
	for i, r := range rs {
		list[i] = *Trim(r)
	}
	return list, err
}

// inMemory lists the tasks that are in the master's memory: those that haven't ended, and those
// that aren't stored in the journal.
func (l *listing) inMemory() (rs []*tasks.Result) {
	page := l.Query
	for next := l.ar.memory.Pager(); len(rs) < l.Limit; {
		page.Limit = min(PageTasks, l.Limit-len(rs))
		if l.Label != (Label{}) { // few tasks of a page may match
			page.Limit = PageTasks
		}

		some := next(page)
		if len(some) == 0 {
			break
		}

		for _, r := range some {
			if l.Label.Matches(LabelOf(r)) {
				rs = append(rs, r)
			}
		}
		page.skipTo(some[len(some)-1].ID)
	}
	return rs
}

// ended lists ended tasks in the journal.
func (l *listing) ended() (rs []*tasks.Result, _ error) {
	s := record.Scanner{Reader: l.ar.journal}
	for _, id := range l.selectedEndedIDs(&s) {
		r, _, err := l.ar.Task(id)
		if err == nil {
			rs = append(rs, Trim(r))
		} else if !errors.Is(err, tasks.ErrUnknown) && !errors.Is(err, record.ErrFormat) { // skip tasks that were just removed or that another version wrote
			s.Note(err)
		}
	}

	return rs, s.Err
}

// waiting lists the queued tasks of the blocks that haven't been loaded into memory.
func (l *listing) waiting() (rs []*tasks.Result) {
	if !l.Wants(tasks.StateQueued) {
		return nil
	}

	blocks := l.ar.memory.Unloaded(l.Owner)

	slices.SortFunc(blocks, func(a, b record.Span) int { return a.First.Compare(b.First) })
	if l.Newest {
		slices.Reverse(blocks)
	}

	for _, block := range blocks {
		for n := range block.Len {
			if l.Newest {
				n = block.Len - 1 - n
			}
			id := taskid.Plus(block.First, n)
			if !l.Includes(id) {
				continue
			}

			r, _, err := l.ar.Task(id) // after a restart, some tasks of a block may have ended
			if err == nil && r.State == tasks.StateQueued && l.Label.Matches(LabelOf(r)) {
				rs = append(rs, r)
			}
			if err != nil || len(rs) == l.Limit {
				return rs
			}
		}
	}
	return rs
}

// Trim removes the parts of a result that lists do not show, and returns r.
func Trim(r *tasks.Result) *tasks.Result {
	r.LastLine = r.Said()
	r.Stdout = nil
	r.Stderr = nil
	r.Order = nil
	r.Value = nil
	r.Load = nil
	r.Outputs = nil
	r.Temp = nil
	r.TempDirs = nil
	r.TempUsed = ""
	r.Steps = nil
	r.Origin = nil
	return r
}
