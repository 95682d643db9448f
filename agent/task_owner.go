package agent

import (
	"cmp"

	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master"
)

// OwnerName returns the job owner, as USER@HOST, for a user on this host. If user is empty, as for
// a client that uses the API token, it returns the agent's own owner name.
func (b backend) OwnerName(user string) string {
	if user == "" {
		return b.queue.owner
	}
	return tasks.OwnerName(user, b.name)
}

// setOwner fills in this process's owner name if o has none.
func (q *queue) setOwner(o *tasks.Options) {
	o.Owner = cmp.Or(o.Owner, q.owner)
	if o.Owner == q.owner {
		o.FirstHost = q.firstHost
	}
}

// View returns lists that contain only the jobs that pass f.
func (b backend) View(f master.Filter) jobs.Lister { return filteredLists{&b.queue, f} }

// FindJobs implements jobs.Backend.
func (b backend) FindJobs(f master.Filter, states []tasks.State, limit int) []tasks.ID {
	if b.running() != nil {
		return nil
	}
	return b.master.View(f).Jobs(states, limit)
}

// filteredLists lists the jobs and tasks that pass a filter. The lists are empty unless the agent is
// running.
type filteredLists struct {
	q      *queue
	filter master.Filter
}

func (o filteredLists) Runs(limit int) []master.Summary {
	if o.q.running() != nil {
		return nil
	}
	return o.q.master.View(o.filter).Runs(limit)
}

func (o filteredLists) Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.list(master.View.List, after, states, limit)
}

func (o filteredLists) NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.list(master.View.Newest, after, states, limit)
}

func (o filteredLists) TasksBefore(before tasks.ID, states []tasks.State, limit int) []tasks.Result {
	return o.list(master.View.Before, before, states, limit)
}

func (o filteredLists) list(of func(master.View, tasks.ID, []tasks.State, int) []tasks.Result, id tasks.ID, states []tasks.State, limit int) []tasks.Result {
	if o.q.running() != nil {
		return nil
	}
	return of(o.q.master.View(o.filter), taskid.OwnedBy(id, o.q.contents.Node), states, limit)
}

// SilentWorkers returns the names of unresponsive workers that may still be running these tasks or
// jobs. It serves the response to a cancel request.
func (b backend) SilentWorkers(ids []tasks.ID) []string {
	if b.queue.running() != nil {
		return nil
	}
	return b.queue.master.SilentWorkers(ids)
}

// CancelAs stops a task or a job in the name of user.
func (b backend) CancelAs(user string, id tasks.ID, reason tasks.StopReason) (int, error) {
	return lookUp(&b.queue, id, func(m *master.Master, id tasks.ID) (int, error) { return m.CancelAs(user, id, reason) })
}

// DropAs cancels the tasks of a job that haven't started in the name of user, and returns about how
// many.
func (b backend) DropAs(user string, run tasks.ID) (int, error) {
	return lookUp(&b.queue, run, func(m *master.Master, run tasks.ID) (int, error) { return m.DropAs(user, run) })
}
