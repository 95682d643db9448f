package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// ownerFilter is the owner whose jobs a list has.
type ownerFilter string

// anyOwner selects all jobs, also those without an owner.
const anyOwner ownerFilter = ""

func (f ownerFilter) selects(owner string) bool { return f == anyOwner || string(f) == owner }

// Owned has the lists of a Master for one owner.
type Owned struct {
	m     *Master
	owner ownerFilter
}

// OwnedBy returns the lists with the jobs of an owner.
func (m *Master) OwnedBy(owner string) Owned { return Owned{m, ownerFilter(owner)} }

// Runs is as Master.Runs.
func (o Owned) Runs(limit int) []Summary { return o.m.runsOf(o.owner, limit) }

// List is as Master.List.
func (o Owned) List(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	l := listing{m: o.m, owner: o.owner, after: after, states: states, limit: limit}
	return l.results()
}

// Newest is as Master.Newest.
func (o Owned) Newest(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	l := listing{m: o.m, owner: o.owner, after: after, states: states, limit: limit, newest: true}
	return l.results()
}

// Before is as Master.Before.
func (o Owned) Before(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	l := listing{m: o.m, owner: o.owner, before: before, states: states, limit: limit, newest: true}
	return l.results()
}

// endedIDsOfOwner is endedIDs without the tasks of other owners. The journal has no index of owners, so it reads one
// task of each block, and all tasks outside blocks.
func (l *listing) endedIDsOfOwner(s *record.Scanner) (ids []tasks.ID) {
	if l.owner == anyOwner {
		return endedIDs(s, l)
	}

	var block record.Span // of the task that was read last
	selected := false     // that task has the owner

	page := *l
	page.limit = pageTasks
	for len(ids) < l.limit {
		some := endedIDs(s, &page)
		if len(some) == 0 {
			break
		}

		for _, id := range some {
			if block.Compare(id) != 0 {
				r, _, err := l.m.archive.task(id)
				selected = err == nil && l.owner.selects(r.Owner)
				block = l.m.blocks.cachedSpan(id)
			}
			if selected {
				ids = append(ids, id)
			}
		}

		if l.newest {
			page.before = some[len(some)-1]
		} else {
			page.after = some[len(some)-1]
		}
	}
	return ids[:min(len(ids), l.limit)]
}

// cachedSpan returns the block that was read last if it has a task, and otherwise a span of that task alone.
func (br *blockReader) cachedSpan(id tasks.ID) record.Span {
	if last := br.last.Load(); last != nil && last.Compare(id) == 0 {
		return last.Span
	}
	return record.Span{First: id, Len: 1}
}
