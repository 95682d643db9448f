package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

func (h *handler) retry(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	req, err := h.readRetry(w, r)
	if err != nil {
		return err
	}

	if isOn(r.URL.Query(), "dry_run", false) {
		workers, err := h.jobs.DryRetry(r.Context(), id, req)
		return answer(w, workers, err)
	}
	accepted, err := h.jobs.Retry(r.Context(), id, req)
	return answer(w, accepted, err)
}

// readRetry reads a retry, whose body is optional.
func (h *handler) readRetry(w http.ResponseWriter, r *http.Request) (jobs.Retry, error) {
	req := jobs.Retry{Provenance: provenanceOf(r)}
	req.RoundOnly = wantsJob(r)

	body, err := h.readJSON(w, r, maxTaskBody)
	if err != nil || len(body) == 0 {
		return req, err
	}
	err = api.Unmarshal(body, &req.RetryRequest)
	return req, err
}

func (h *handler) previewRetry(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	owner, err := h.jobs.LocateRetry(r.Context(), id)
	if err != nil {
		return err
	}
	if owner != nil {
		return relay(w, r, owner.Send)
	}

	preview, err := h.jobs.PreviewRetry(r.Context(), id, isOn(r.URL.Query(), "inputs", false))
	return answer(w, preview, err)
}
