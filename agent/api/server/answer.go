package server

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
)

func writeError(w http.ResponseWriter, err error) {
	e := api.ErrorOf(err)
	switch e.Status {
	case http.StatusServiceUnavailable:
		w.Header().Set("Retry-After", "1")
	case http.StatusUnauthorized:
		w.Header().Set("WWW-Authenticate", "Bearer")
	}

	// Buffer the body to set Content-Length. The client then sees a complete response even if the
	// handler goes on to linger.
	var body bytes.Buffer
	if ofKeepers, ok := errors.AsType[*jobs.Rejection](err); ok {
		body.Write(ofKeepers.JSON)
	} else {
		encoder(&body).Encode(api.ErrorBody{Error: e}) // can't fail for these fields
	}
	w.Header().Set("Content-Length", strconv.Itoa(body.Len()))

	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(e.Status)
	w.Write(body.Bytes()) // an error means that the client is gone
}

// answer writes v if err is nil, and returns err.
func answer(w http.ResponseWriter, v any, err error) error {
	if err == nil {
		writeJSON(w, http.StatusOK, v)
	}
	return err
}

// writeJSON writes v as the answer.
func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	encoder(w).Encode(v) // an error means that the client is gone
}

func encoder(w io.Writer) *json.Encoder {
	e := json.NewEncoder(w)
	e.SetEscapeHTML(false)
	return e
}
