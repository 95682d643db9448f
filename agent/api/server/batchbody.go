package server

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"mime"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

// batchHead is the first line of a batch, or a whole batch as one JSON value.
type batchHead struct {
	api.BatchRequest
	Tasks []json.RawMessage `json:"tasks"`
}

// batchType returns the format of a batch request: application/json if the request says so, and
// otherwise NDJSON.
func batchType(r *http.Request) string {
	if kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")); kind == "application/json" {
		return kind
	}
	return api.NDJSON
}

// readBatch decodes the head of a batch, and returns a reader of its tasks, one per line.
func (h *handler) readBatch(w http.ResponseWriter, r *http.Request) (req jobs.BatchRequest, lines io.Reader, err error) {
	var head batchHead
	if batchType(r) == api.NDJSON {
		lines, err = decodeFirstLine(r.Body, &head)
	} else {
		lines, err = http.NoBody, h.decodeWholeBatch(w, r, &head)
	}
	if err != nil {
		return req, nil, err
	}

	req.BatchRequest = head.BatchRequest
	req.Provenance = provenanceOf(r)
	req.Notices = r.Header.Get(api.NoticesHeader) != ""
	req.ClientHalt = r.Header.Get(api.ClientHaltHeader)
	if req.Command, err = url.PathUnescape(r.Header.Get(api.CommandHeader)); err != nil {
		return req, nil, api.BadRequest("invalid %s header: %v; hint: write %% as %%25", api.CommandHeader, err)
	}

	var listed bytes.Buffer
	for _, task := range head.Tasks {
		json.Compact(&listed, task) // it is valid JSON
		listed.WriteByte('\n')
	}
	return req, io.MultiReader(&listed, lines), nil
}

// decodeFirstLine decodes the first line of a batch into head, and returns a reader of the
// remaining lines.
func decodeFirstLine(body io.Reader, head *batchHead) (rest io.Reader, err error) {
	limited := &io.LimitedReader{R: body, N: maxTaskBody}
	buffered := bufio.NewReader(limited)

	line, err := buffered.ReadBytes('\n')
	if err == io.EOF && limited.N == 0 {
		err = bufio.ErrTooLong
	}
	if err != nil && err != io.EOF {
		return nil, jobs.LineError(err)
	}

	limited.N = math.MaxInt64 // the service limits each further line
	return buffered, api.Unmarshal(bytes.TrimRight(line, "\r\n"), head)
}

// decodeWholeBatch decodes a batch that is one JSON value.
func (h *handler) decodeWholeBatch(w http.ResponseWriter, r *http.Request, head *batchHead) error {
	const remedy = "send one task per line with Content-Type: " + api.NDJSON

	body, err := h.readJSON(w, r, maxTaskBody)
	if large, ok := errors.AsType[*http.MaxBytesError](err); ok {
		message := fmt.Sprintf("the batch is larger than %d bytes; hint: %s", large.Limit, remedy)
		return &api.Error{Code: api.CodeTooLarge, Message: message, Status: http.StatusRequestEntityTooLarge}
	}
	if err != nil {
		return err
	}

	// If the first JSON value has no tasks, the client has probably sent NDJSON with the wrong
	// content type.
	var first struct{ Tasks json.RawMessage }
	if err := json.NewDecoder(bytes.NewReader(body)).Decode(&first); err == nil && first.Tasks == nil {
		message := "an application/json batch needs the field tasks; hint: add it, or " + remedy
		return &api.Error{Code: api.CodeBadType, Message: message, Status: http.StatusUnsupportedMediaType}
	}
	return api.Unmarshal(body, head)
}

func (h *handler) setList(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	body, err := h.readJSON(w, r, maxTaskBody)
	if err != nil {
		return err
	}

	var req api.ListRequest
	if err := api.Unmarshal(body, &req); err != nil {
		return err
	}
	return answer(w, struct{}{}, h.jobs.SetList(r.Context(), id, req))
}
