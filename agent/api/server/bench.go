package server

import (
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
)

// bench streams benchmark results as they are measured. It stops if the client goes away.
func (h *handler) bench(w http.ResponseWriter, r *http.Request) error {
	var req schema.BenchRequest
	if err := h.decode(w, r, maxSmallBody, &req); err != nil {
		return err
	}

	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Time{}) // a measurement can take a long time
	w.Header().Set("Content-Type", schema.NDJSON)

	e := encoder(w)
	begun := false
	err := h.b.Bench(r.Context(), req, func(f schema.Figure) error {
		begun = true
		if err := e.Encode(schema.BenchLine{Figure: &f}); err != nil {
			return err
		}
		return rc.Flush()
	})
	if err == nil || !begun {
		return err
	}

	// The status was sent, so the error is the last line.
	if r.Context().Err() == nil {
		e.Encode(schema.BenchLine{Error: schema.ErrorOf(err)}) // an error means that the client is gone
	}
	return nil
}
