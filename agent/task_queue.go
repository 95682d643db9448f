package agent

import (
	"cmp"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/store/budget"
)

// ErrNotMaster is returned when tasks are submitted to an agent whose Config.Roles lacks the master
// role.
var ErrNotMaster error = &api.Error{Code: "not_master", Status: http.StatusConflict,
	Message: "this agent doesn't have the master role; hint: restart it with master added to its roles, as in -role worker,master"}

// ErrWorkerToken is returned when tasks are submitted to an agent that may only run them, because
// it has a worker token instead of the secret, or a certificate with the same rights.
var ErrWorkerToken = api.ErrWorkerToken

// queue manages the tasks that were submitted to an agent, and their files. Agent embeds it, so its
// exported methods are part of Agent's API. Its fields are constant once Start has returned.
type queue struct {
	*lifetime
	cfg       *Config
	access    *reach.Access
	health    *doctor.Health
	figures   *figures
	master    *master.Master
	service   *jobs.Service  // reaches jobs wherever they are stored; use it through withJobs
	owners    *server.Owners // forwards requests about jobs that other nodes store
	contents  *content.Store
	budget    *budget.Budget // the disk budget of all caches; nil in the keepers' pool member
	program   ownProgram
	owner     string           // USER@HOST for the jobs that this process submits
	firstHost string           // the value for tasks.Options.FirstHost
	idle      state.IdleQueues // queues in the state directory that this agent does not run
}

// maySubmit returns an error if the agent is not up, or must not submit tasks.
func (q *queue) maySubmit() error {
	if err := q.running(); err != nil {
		return err
	}
	return cmp.Or(q.checkMaster(), q.health.CheckState())
}

// checkMaster returns an error if the roles or the credentials of the agent forbid it to submit tasks.
func (q *queue) checkMaster() error {
	if !q.cfg.has(membership.RoleMaster) && q.access.Submits() {
		return ErrNotMaster
	}
	return q.access.CheckSubmit()
}
