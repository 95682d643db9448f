package agent

import (
	"cmp"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/ownership"
)

// ownerName returns the owner of the jobs of a user on this host. The user of the agent stands for an unknown one, such
// as a client with the token.
func (a *Agent) ownerName(user string) string {
	if user == "" {
		return a.queue.owner
	}
	return tasks.OwnerName(user, a.name)
}

// setOwner gives options without an owner that of this process.
func (q *queue) setOwner(o *tasks.Options) {
	o.Owner = cmp.Or(o.Owner, q.owner)
	if o.Owner == q.owner {
		o.FirstHost = q.firstHost
	}
}

// OwnedBy serves the lists with the parameter owner.
func (b backend) OwnedBy(owner ownership.Identity) server.Lister { return ownedLists{&b.queue, owner} }

// ownedLists has the lists of one owner. They are empty unless the agent is up.
type ownedLists struct {
	q     *queue
	owner ownership.Identity
}

func (o ownedLists) Runs(limit int) []master.Summary {
	if o.q.running() != nil {
		return nil
	}
	return o.q.master.OwnedBy(o.owner).Runs(limit)
}

func (o ownedLists) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.list(master.Owned.List, after, states, limit)
}

func (o ownedLists) NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.list(master.Owned.Newest, after, states, limit)
}

func (o ownedLists) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.list(master.Owned.Before, before, states, limit)
}

func (o ownedLists) list(of func(master.Owned, tasks.ID, []tasks.State, int) []tasks.Result, id tasks.ID, states []tasks.State, limit int) []tasks.Result {
	if o.q.running() != nil {
		return nil
	}
	return of(o.q.master.OwnedBy(o.owner), id.OwnedBy(o.q.contents.Node), states, limit)
}

// CancellingAs serves POST /v1/tasks/{id}/cancel.
func (b backend) CancellingAs(user string) server.Canceller { return canceller{&b.queue, user} }

// SilentWorkers serves the same route.
func (b backend) SilentWorkers(ids []tasks.ID) []string {
	if b.queue.running() != nil {
		return nil
	}
	return b.queue.master.SilentWorkers(ids)
}

// canceller stops tasks in the name of a user.
type canceller struct {
	q    *queue
	user string
}

func (c canceller) Cancel(id tasks.ID, reason tasks.StopReason) (int, error) {
	return lookUp(c.q, id, func(m *master.Master, id tasks.ID) (int, error) { return m.CancelAs(c.user, id, reason) })
}

func (c canceller) Drop(run tasks.ID) (int, error) {
	return lookUp(c.q, run, func(m *master.Master, run tasks.ID) (int, error) { return m.DropAs(c.user, run) })
}
