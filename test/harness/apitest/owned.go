package apitest

import (
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/ownership"
	"github.com/scagent/scagent/tasks/master"
)

// OwnedBy returns the master's lists for one owner.
func (b *Backend) OwnedBy(owner ownership.Identity) server.Lister {
	return ownedLists{b.Master.OwnedBy(owner)}
}

// ownedLists implements server.Lister.
type ownedLists struct{ master.Owned }

func (o ownedLists) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.List(after, states, limit)
}

func (o ownedLists) NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.Newest(after, states, limit)
}

func (o ownedLists) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.Before(before, states, limit)
}
