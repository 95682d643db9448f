package server

import (
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
)

// Size limits for the different kinds of request bodies.
const (
	maxTaskBody  = jobs.MaxTaskBytes
	maxEventBody = 2 << 20
	maxDataBody  = 1 << 20
	maxSmallBody = 256 << 10
)

// decode reads a JSON body of at most limit bytes, and parses it with api.Unmarshal.
func (h *handler) decode(w http.ResponseWriter, r *http.Request, limit int64, v any) error {
	body, err := h.readJSON(w, r, limit)
	if err != nil {
		return err
	}
	return api.Unmarshal(body, v)
}

// decodeOptional parses a small JSON body into v. An empty body is allowed, and leaves v unchanged.
func (h *handler) decodeOptional(w http.ResponseWriter, r *http.Request, v any) error {
	body, err := h.readJSON(w, r, maxSmallBody)
	if err != nil || len(body) == 0 {
		return err
	}
	return api.Unmarshal(body, v)
}

// readJSON checks that the content type is JSON, and reads a body of at most limit bytes.
func (h *handler) readJSON(w http.ResponseWriter, r *http.Request, limit int64) ([]byte, error) {
	if err := h.checkType(r, "application/json"); err != nil {
		return nil, err
	}

	b, err := io.ReadAll(http.MaxBytesReader(w, r.Body, limit))
	if _, ok := errors.AsType[*http.MaxBytesError](err); err != nil && !ok {
		err = api.BadRequest("the body is incomplete: %v", err)
	}
	return b, err
}

// checkType checks that the body's content type is want, which is JSON or NDJSON. An empty body
// needs no type. Over a unix socket, it also accepts a missing type, and the type for HTML forms,
// which is curl's default. It doesn't over TCP, because pages from other sites can make a browser
// submit forms.
func (h *handler) checkType(r *http.Request, want string) error {
	if e := r.Header.Get("Content-Encoding"); e != "" && e != "identity" {
		return &api.Error{Code: api.CodeBadType, Message: fmt.Sprintf("unsupported Content-Encoding %q; hint: send the body unencoded", e), Status: http.StatusUnsupportedMediaType}
	}

	t := r.Header.Get("Content-Type")
	curl := len(h.o.Hosts) == 0 && !h.o.BehindLogin
	kind, _, err := mime.ParseMediaType(t)
	switch {
	case err == nil && kind == want:
		return nil
	case t == "" && (curl || r.ContentLength == 0):
		return nil
	case err == nil && kind == "application/x-www-form-urlencoded" && curl:
		return nil
	}
	return &api.Error{Code: api.CodeBadType, Message: fmt.Sprintf("unsupported Content-Type %q: expected %s", t, want), Status: http.StatusUnsupportedMediaType}
}
