// Package membercall sends one JSON request to another member's port, and has the matching helpers for
// the handler. Commands such as "scagent cache" use it to ask other hosts:
//
//	call := membercall.Call{Method: http.MethodGet, Node: id, Path: "/scagent/v1/cache", MaxAnswerBytes: 2 << 20}
//	err := call.Do(ctx, client, &cache)
package membercall

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
)

// Call is a request to a member.
type Call struct {
	Method string
	Node   string // the member's ID
	Path   string
	Header http.Header // may be nil
	Body   any         // is sent as JSON, unless it is nil

	MaxAnswerBytes int64
}

// UnreachedError means that a member sent no response.
type UnreachedError struct{ Err error }

func (e *UnreachedError) Error() string { return e.Err.Error() }
func (e *UnreachedError) Unwrap() error { return e.Err }

// StatusError means that a member responded with a status other than 200.
type StatusError struct {
	Code   int
	Status string // such as "404 Not Found"
}

func (e *StatusError) Error() string { return "its agent responded with " + e.Status }

// Do sends the request, and decodes the response into answer. The client must accept node IDs as host names.
func (c Call) Do(ctx context.Context, client *http.Client, answer any) error {
	var body io.Reader
	if c.Body != nil {
		encoded, err := json.Marshal(c.Body)
		if err != nil {
			return fmt.Errorf("encode the request: %w", err)
		}
		body = bytes.NewReader(encoded)
	}

	req, err := http.NewRequestWithContext(ctx, c.Method, "http://"+c.Node+c.Path, body)
	if err != nil {
		return fmt.Errorf("prepare the request: %w", err)
	}
	maps.Copy(req.Header, c.Header)
	req.Close = true // an idle connection would use up one of a relay's slots

	res, err := client.Do(req)
	if err != nil {
		return &UnreachedError{err}
	}
	defer res.Body.Close()

	if res.StatusCode != http.StatusOK {
		return &StatusError{Code: res.StatusCode, Status: res.Status}
	}
	return json.NewDecoder(io.LimitReader(res.Body, c.MaxAnswerBytes)).Decode(answer)
}

// RefuseBrowser responds with an error if a request comes from a browser, and reports whether it has done so.
// In a pool without a secret, any web page could otherwise use the route.
func RefuseBrowser(w http.ResponseWriter, r *http.Request) bool {
	isFromBrowser := r.Header.Get("Origin") != "" || r.Header.Get("Sec-Fetch-Site") != ""
	if isFromBrowser {
		http.Error(w, "this route does not serve browsers", http.StatusForbidden)
	}
	return isFromBrowser
}

// Answer writes a value as the JSON response.
func Answer(w http.ResponseWriter, value any) {
	w.Header().Set("Content-Type", "application/json")
	json.NewEncoder(w).Encode(value) // an error means that the client is gone
}
