package server

import (
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// bench streams benchmark results as they are measured. It stops if the client goes away.
func (h *handler) bench(w http.ResponseWriter, r *http.Request) error {
	var req api.BenchRequest
	if err := h.decode(w, r, maxSmallBody, &req); err != nil {
		return err
	}

	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Time{}) // a measurement can take a long time
	w.Header().Set("Content-Type", api.NDJSON)

	e := encoder(w)
	begun := false
	err := h.b.Bench(r.Context(), req, func(f api.Figure) error {
		begun = true
		if err := e.Encode(api.BenchLine{Figure: &f}); err != nil {
			return err
		}
		return rc.Flush()
	})
	if err == nil || !begun {
		return err
	}

	// The status was sent, so the error is the last line.
	if r.Context().Err() == nil {
		e.Encode(api.BenchLine{Error: api.ErrorOf(err)}) // an error means that the client is gone
	}
	return nil
}
