package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/ownership"
)

// Owned has the lists of a Master for one owner.
type Owned struct {
	m     *Master
	owner archive.OwnerFilter
}

// OwnedBy returns the lists with the jobs of an owner.
func (m *Master) OwnedBy(who ownership.Identity) Owned {
	if who.Node == m.cfg.Node { // it has submitted all jobs here, so the lists need not read their submissions
		who.Node = ""
	}
	return Owned{m, archive.OwnerFilter{Identity: &who}}
}

// Runs is as Master.Runs.
func (o Owned) Runs(limit int) []Summary { return o.m.runsOf(o.owner, limit) }

// List is as Master.List.
func (o Owned) List(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.m.list(archive.Query{Owner: o.owner, After: after, States: states, Limit: limit})
}

// Newest is as Master.Newest.
func (o Owned) Newest(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.m.list(archive.Query{Owner: o.owner, After: after, States: states, Limit: limit, Newest: true})
}

// Before is as Master.Before.
func (o Owned) Before(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.m.list(archive.Query{Owner: o.owner, Before: before, States: states, Limit: limit, Newest: true})
}
