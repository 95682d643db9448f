package jobs

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"net/url"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// call describes an operation as an HTTP API request, in case another node owns the job.
type call struct {
	route  string // such as "GET /v1/runs/{id}"
	ref    Ref
	query  url.Values
	header http.Header
	body   any // encoded as JSON, unless it is nil
}

// request converts the call to a Request.
func (c call) request() Request {
	method, pattern, _ := strings.Cut(c.route, " ")

	query := url.Values{}
	maps.Copy(query, c.query)
	if c.ref.Rounds {
		query.Set(api.JobParameter, "1")
	}

	req := Request{
		Method: method,
		Path:   strings.Replace(pattern, "{id}", c.ref.ID.String(), 1),
		Query:  query.Encode(),
		Header: http.Header{"Content-Type": {"application/json"}},
	}
	maps.Copy(req.Header, c.header)
	if c.body != nil {
		req.Body = encode(c.body)
	}
	return req
}

// encode returns a value as a line of JSON.
func encode(v any) []byte {
	var line bytes.Buffer
	e := json.NewEncoder(&line)
	e.SetEscapeHTML(false) // the escapes of < would take six times as many bytes
	e.Encode(v)            // callers pass only values that marshal
	return line.Bytes()
}

// do sends c to the owner, and turns an unsuccessful response into an error.
func (r *Remote) do(ctx context.Context, c call) (*http.Response, error) {
	return successOf(r.Send(ctx, c.request()))
}

// Get sends a GET request to the owner, and turns an unsuccessful response into an error. The caller
// must close the body.
func (r *Remote) Get(ctx context.Context, path string, query url.Values) (*http.Response, error) {
	return r.do(ctx, call{route: "GET " + path, query: query})
}

// successOf turns an answer that is not a success into a *Rejection.
func successOf(res *http.Response, err error) (*http.Response, error) {
	if err != nil || res.StatusCode == http.StatusOK {
		return res, err
	}
	defer res.Body.Close()

	body, _ := io.ReadAll(io.LimitReader(res.Body, maxErrorBytes)) // an incomplete error does not parse
	var parsed api.ErrorBody
	if err := json.Unmarshal(body, &parsed); err != nil || parsed.Error == nil {
		return nil, brokenAnswer(errors.New(res.Status))
	}

	parsed.Error.Status = res.StatusCode
	return nil, &Rejection{JSON: body, err: parsed.Error}
}

// brokenAnswer returns the error for an answer of an owner that cannot be read.
func brokenAnswer(err error) error {
	message := fmt.Sprintf("the agent that stores the job sent an incomplete response: %v; hint: check the job with: scagent tasks", err)
	return &api.Error{Code: api.CodeOwnerAway, Message: phrase.Clean(message), Status: http.StatusServiceUnavailable}
}

// Rejection is an error response from another node. It wraps a *api.Error.
type Rejection struct {
	JSON []byte // the api.ErrorBody, with any fields that this release does not know
	err  *api.Error
}

func (r *Rejection) Error() string { return r.err.Error() }

func (r *Rejection) Unwrap() error { return r.err }

// Answer is the result of an operation that the keepers may have performed. If they did, it
// marshals to their original JSON, including any fields that T lacks.
type Answer[T any] struct {
	Value    T
	received []byte // nil for a result of this agent
}

// MarshalJSON implements json.Marshaler.
func (a Answer[T]) MarshalJSON() ([]byte, error) {
	if a.received != nil {
		return a.received, nil
	}
	return encode(a.Value), nil
}

// ownAnswer returns a result of this agent as an Answer.
func ownAnswer[T any](value T, err error) (Answer[T], error) { return Answer[T]{Value: value}, err }

// decodeAnswer reads and closes the answer to a call.
func decodeAnswer[T any](res *http.Response, err error) (a Answer[T], _ error) {
	if err != nil {
		return a, err
	}
	defer res.Body.Close()

	if a.received, err = io.ReadAll(io.LimitReader(res.Body, maxPeerBytes)); err != nil {
		return a, brokenAnswer(err)
	}
	if err := json.Unmarshal(a.received, &a.Value); err != nil {
		return a, brokenAnswer(err)
	}

	return a, nil
}
