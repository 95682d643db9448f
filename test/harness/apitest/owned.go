package apitest

import (
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// View returns the master's lists for a filter.
func (b *Backend) View(f master.Filter) server.Lister { return ownedLists{b.Master.View(f)} }

// FindJobs calls the master.
func (b *Backend) FindJobs(f master.Filter, states []tasks.State, limit int) []tasks.ID {
	return b.Master.View(f).Jobs(states, limit)
}

// FreeKey calls the master.
func (b *Backend) FreeKey(id tasks.ID) (tasks.ID, bool) { return b.Master.FreeKey(id) }

// ownedLists implements server.Lister.
type ownedLists struct{ master.View }

func (o ownedLists) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.List(after, states, limit)
}

func (o ownedLists) NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.Newest(after, states, limit)
}

func (o ownedLists) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.Before(before, states, limit)
}
