package server

import (
	"io"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// remake serves POST /v1/tasks/{id}/remake.
func (h *handler) remake(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req api.RemakeRequest
	if err := h.decode(w, r, maxTaskBody, &req); err != nil {
		return err
	}

	state, err := h.jobs.Remake(r.Context(), id, req.Blobs, req.Round)
	return answer(w, state, err)
}

// tempTree serves POST /v1/tasks/{id}/temp.
func (h *handler) tempTree(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req api.TempTreeRequest
	if err := h.decode(w, r, maxTaskBody, &req); err != nil {
		return err
	}

	packed, err := h.jobs.OpenOwnTempTree(r.Context(), id, req.Blobs)
	if err != nil {
		return err
	}
	return serveTree(w, packed)
}

// selection sends a packed output with the contents of only the files that the client asked for.
func (h *handler) selection(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	var req api.SelectionRequest
	if err := h.decode(w, r, maxTaskBody, &req); err != nil {
		return err
	}

	packed, err := h.jobs.OpenSelection(r.Context(), id, req)
	if err != nil {
		return err
	}
	return serveTree(w, packed)
}

func serveTree(w http.ResponseWriter, packed io.ReadCloser) error {
	defer packed.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	http.NewResponseController(w).SetWriteDeadline(time.Time{}) // its source may be slow
	io.Copy(w, packed)                                          // after an error, the client sees a truncated tree
	return nil
}
