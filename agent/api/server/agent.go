package server

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

func (h *handler) info(w http.ResponseWriter, r *http.Request) error {
	info := h.b.Info()
	info.Owner = callerOf(r.Context())
	return answer(w, info, nil)
}

func (h *handler) members(w http.ResponseWriter, r *http.Request) error {
	if h.o.AwaitFigures != nil {
		h.o.AwaitFigures(r.Context())
	}
	return answer(w, append([]schema.Member{}, h.b.APIMembers()...), nil) // never null
}

func (h *handler) setData(w http.ResponseWriter, r *http.Request) error {
	var data json.RawMessage
	err := h.decode(w, r, maxDataBody, &data, "")
	var large *http.MaxBytesError
	if errors.As(err, &large) {
		return &schema.Error{Code: schema.CodeDataTooLarge, Message: "the data is larger than 1 MiB; want only what queries use to select workers", Status: http.StatusRequestEntityTooLarge}
	}
	if err != nil {
		return err
	}

	return answer(w, struct{}{}, h.b.SetData(data))
}

func (h *handler) drain(w http.ResponseWriter, r *http.Request) error {
	if err := noBody(r); err != nil {
		return err
	}
	http.NewResponseController(w).SetWriteDeadline(time.Time{}) // draining takes as long as the tasks
	return answer(w, struct{}{}, h.b.Drain(r.Context()))
}

func (h *handler) join(r *http.Request, req schema.JoinRequest) (any, error) {
	if req.Code != "" {
		pool, err := h.b.JoinInvited(req.Code, req.Now)
		return schema.Joined{Joined: 1, Pool: pool}, err
	}

	if len(req.Addrs) == 0 {
		return nil, schema.BadRequest("addrs is missing; want a list of addresses such as 10.0.0.7:44201")
	}
	n, err := h.b.Join(r.Context(), req.Addrs...)
	return schema.Joined{Joined: n}, err
}

func (h *handler) invite(_ *http.Request, req schema.InviteRequest) (any, error) {
	return h.b.Invite(req)
}

func (h *handler) leave(w http.ResponseWriter, r *http.Request) error {
	if err := noBody(r); err != nil {
		return err
	}
	return answer(w, struct{}{}, h.b.Leave(r.Context()))
}

func (h *handler) putBlob(w http.ResponseWriter, r *http.Request) error {
	return receiveBlob(w, r, h.b.PutBlob)
}

// receiveBlob stores the body of a request with put.
func receiveBlob(w http.ResponseWriter, r *http.Request, put func(context.Context, io.Reader) (string, int64, error)) error {
	announced, _ := strconv.ParseInt(r.Header.Get(schema.SizeHeader), 10, 64) // 0 means that it is unknown
	ctx := blob.WithSize(r.Context(), max(announced, r.ContentLength))

	body := &bodyReader{r: r.Body}
	hash, size, err := put(ctx, body)
	if body.err != nil {
		return schema.BadRequest("the content did not arrive whole: %v", body.err)
	}
	return answer(w, schema.Blob{Blob: hash, Size: size}, err)
}

// bodyReader records an error of the body, to distinguish it from errors of the store.
type bodyReader struct {
	r   io.Reader
	err error
}

func (b *bodyReader) Read(p []byte) (int, error) {
	n, err := b.r.Read(p)
	if err != nil && err != io.EOF {
		b.err = err
	}
	return n, err
}

func (h *handler) getBlob(w http.ResponseWriter, r *http.Request) error {
	hash := r.PathValue("hash")
	if !tasks.IsHash(hash) {
		return badHash(hash)
	}

	f, _, err := h.b.OpenBlob(hash)
	if err != nil {
		return err
	}
	defer f.Close()

	w.Header().Set("ETag", `"`+hash+`"`)
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment")
	squeeze.Serve(w, r, func(w http.ResponseWriter) { http.ServeContent(w, r, "", time.Time{}, f) })
	return nil
}

// file serves a file that a task made.
func (h *handler) file(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	hash := r.PathValue("hash")
	made, err := h.hasFile(id, hash)
	if err != nil {
		return h.unknown(id, err)
	}

	if tasks.IsHash(hash) && !made {
		return &schema.Error{Code: schema.CodeUnknownBlob, Message: "task " + id.String() + " has made no file with this hash", Status: http.StatusNotFound}
	}
	return h.getBlob(w, r)
}

// dropFiles removes the output files of a task or a run, also for other clients. A client calls it when it has
// fetched all files.
func (h *handler) dropFiles(w http.ResponseWriter, r *http.Request, id tasks.ID) error {
	if err := noBody(r); err != nil {
		return err
	}

	parts, err := h.partsOf(r, id)
	if err != nil {
		return err
	}
	for _, part := range slices.Backward(parts) { // the newest part fails first if it has not ended
		if err := h.b.DropFiles(part); err != nil {
			return h.unknown(part, err)
		}
	}
	return answer(w, struct{}{}, nil)
}

func (h *handler) dropBlob(w http.ResponseWriter, r *http.Request) error {
	hash := r.PathValue("hash")
	if !tasks.IsHash(hash) {
		return badHash(hash)
	}
	if err := noBody(r); err != nil {
		return err
	}

	h.b.DropBlob(hash)
	return answer(w, struct{}{}, nil)
}

func badHash(hash string) error {
	return schema.BadRequest("the hash is %.80q; want 64 hexadecimal digits in lower case", hash)
}
