package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// usage measures the running tasks of a job. This agent asks the workers, wherever the job is kept.
func (h *handler) usage(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	if h.o.Usage == nil {
		return notFound(r)
	}

	list, err := h.o.Usage(r.Context(), id)
	return answer(w, append([]schema.TaskUsage{}, list...), err) // never null
}

// report tells what the ended tasks of a job have used.
func (h *handler) report(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	report, err := h.jobs.Report(r.Context(), id)
	return answer(w, report, err)
}

// poolJobs tells who uses the slots of the pool.
func (h *handler) poolJobs(w http.ResponseWriter, r *http.Request) error {
	if h.o.PoolJobs == nil {
		return notFound(r)
	}

	all, err := h.o.PoolJobs(r.Context())
	return answer(w, all, err)
}
