// Package pooljobs lists the open jobs of all agents, for scagent tasks -pool. It asks them during a request, and stores nothing.
package pooljobs

import (
	"cmp"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/tasks/master"
)

// Path is the route on a node's port.
const Path = "/scagent/v1/open-jobs"

// maxJobs bounds the list of one agent, and that of the pool.
const maxJobs = 10_000

// Service answers requests about open jobs. Its fields are constant.
type Service struct {
	Master  *master.Master // nil: this node has no jobs
	Conns   *reach.Connector
	Submits bool // this node has the right to submit
	IsPool  bool // it is the member of the keepers, whose jobs each submitter can list
}

// ServeHTTP answers another member. The route has checked its right to submit.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if membercall.RefuseBrowser(w, r) {
		return
	}

	membercall.Answer(w, s.local(s.IsPool))
}

// local returns the jobs of this node. mayList says that the reader can list them by other means too.
func (s *Service) local(mayList bool) (list []schema.PoolJob) {
	if s.Master == nil {
		return nil
	}

	for _, j := range s.Master.OpenJobs(maxJobs) {
		job := schema.PoolJob{
			Owner:    j.Owner,
			From:     j.From,
			Name:     j.Name,
			Slots:    j.Slots,
			Running:  j.Running,
			Waiting:  j.Waiting,
			Wait:     j.Wait,
			QueuedAt: schema.Time{Time: j.QueuedAt.Truncate(time.Second)}, // the exact time is a part of the id
		}
		if mayList {
			job.ID = j.ID
			job.Command = j.Line
		}
		list = append(list, job)
	}
	return largest(list)
}

// largest sorts jobs, and returns the first maxJobs.
func largest(list []schema.PoolJob) []schema.PoolJob {
	slices.SortFunc(list, func(a, b schema.PoolJob) int {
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
