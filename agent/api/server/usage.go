package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// usage reports the CPU and memory usage of a job's running tasks. This agent asks the workers
// directly, even if another agent manages the job.
func (h *handler) usage(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	list, err := h.b.JobUsage(r.Context(), id)
	return answer(w, append([]api.TaskUsage{}, list...), err) // never null
}

// report serves the time and memory statistics of a job's ended tasks.
func (h *handler) report(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	report, err := h.jobs.Report(r.Context(), id)
	return answer(w, report, err)
}

// poolJobs lists the unfinished jobs of all agents, to show who is using the pool's slots.
func (h *handler) poolJobs(w http.ResponseWriter, r *http.Request) error {
	all, err := h.b.PoolJobs(r.Context())
	return answer(w, all, err)
}

// reservations says who is using the resources of a member.
func (h *handler) reservations(w http.ResponseWriter, r *http.Request) error {
	list, err := h.b.Reservations(r.Context(), r.PathValue("id"))
	return answer(w, append([]tasks.ResourceUse{}, list...), err) // never null
}
