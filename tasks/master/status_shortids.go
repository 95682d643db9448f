package master

import (
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/journal"
)

// maxFound is how many ids FindID returns.
const maxFound = 5

// FindID returns the ids of tasks and runs with the given ending, at most five, in order of
// submission. It checks all tasks and runs in memory and on disk, except ephemeral ones.
func (m *Master) FindID(e tasks.Ending) ([]tasks.ID, error) {
	found := map[tasks.ID]bool{}
	check := func(id tasks.ID) {
		if e.Of(id) {
			found[id] = true
		}
	}

	for _, list := range m.lists {
		m.walkPages(list, func(t *task) bool {
			check(t.ID)
			check(t.run.id)
			return true
		})
	}

	// Tasks that wait, or were cancelled while they waited, have no records of their own.
	var blocks []retention.Block
	m.mu.Lock()
	for item := range m.retention.Items() {
		blocks = append(blocks, item.Blocks...)
	}
	m.mu.Unlock()
	for id := range retention.EachID(blocks) {
		check(id)
	}

	s := record.Scanner{Reader: m.cfg.Journal}
	for _, k := range []journal.Kind{record.KindEnd, record.KindRun} {
		for id := range s.AllIDs(k, tasks.ID{}) {
			check(id)
		}
	}

	ids := slices.SortedFunc(maps.Keys(found), tasks.ID.Compare)
	return ids[:min(len(ids), maxFound)], s.Err
}
