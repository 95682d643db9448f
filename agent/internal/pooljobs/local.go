// Package pooljobs lists the open jobs of all agents, for scagent tasks -pool. It asks the agents
// on each request, and stores nothing.
package pooljobs

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/tasks/master"
)

// Path is the route on a node's port.
const Path = "/scagent/v1/open-jobs"

// maxJobs is the maximum number of jobs listed, both for one agent and for the whole pool.
const maxJobs = 10_000

// Service answers requests about open jobs. Its fields are constant.
type Service struct {
	Master  *master.Master // if nil, this node lists no jobs
	Conns   *reach.Connector
	Submits bool // this node has the right to submit
	IsPool  bool // this is the keepers' node, whose jobs any submitter can list
}

// ServeHTTP lists this node's open jobs for another member. The router has already checked that the
// member may submit jobs.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if membercall.RefuseBrowser(w, r) {
		return
	}

	membercall.Answer(w, s.local(s.IsPool))
}

// local returns this node's open jobs. It includes their ids and commands only if mayList is set,
// meaning that the reader could list them by other means anyway.
func (s *Service) local(mayList bool) (list []api.PoolJob) {
	if s.Master == nil {
		return nil
	}

	for _, j := range s.Master.OpenJobs(maxJobs) {
		job := api.PoolJob{
			Owner:    j.Owner,
			From:     j.From,
			Name:     j.Name,
			Slots:    j.Slots,
			Running:  j.Running,
			Waiting:  j.Waiting,
			Wait:     j.Wait,
			QueuedAt: api.Time{Time: j.QueuedAt.Truncate(time.Second)}, // the exact time would reveal part of the id
		}
		if mayList {
			job.ID = j.ID
			job.Command = j.Line
		}
		list = append(list, job)
	}
	return largest(list)
}

// largest sorts list with the jobs that use the most slots first, and returns at most maxJobs of
// them.
func largest(list []api.PoolJob) []api.PoolJob {
	slices.SortFunc(list, func(a, b api.PoolJob) int {
		return cmp.Or(
			cmp.Compare(b.Slots, a.Slots),
			a.QueuedAt.Compare(b.QueuedAt.Time),
			cmp.Compare(a.Owner, b.Owner),
			cmp.Compare(a.Name, b.Name),
			a.ID.Compare(b.ID),
		)
	})
	return list[:min(len(list), maxJobs)]
}
