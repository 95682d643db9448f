package server

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

func (h *handler) info(w http.ResponseWriter, r *http.Request) error {
	info := h.b.Info()
	info.Owner = jobs.CallerOf(r.Context())
	return answer(w, info, nil)
}

func (h *handler) members(w http.ResponseWriter, r *http.Request) error {
	h.b.AwaitFigures(r.Context())
	return answer(w, append([]api.Member{}, h.b.APIMembers()...), nil) // never null
}

func (h *handler) setData(w http.ResponseWriter, r *http.Request) error {
	var data json.RawMessage
	err := h.decode(w, r, maxDataBody, &data)
	if _, ok := errors.AsType[*http.MaxBytesError](err); ok {
		return &api.Error{Code: api.CodeDataTooLarge, Message: "the data is larger than 1 MiB; hint: include only what queries need to select workers", Status: http.StatusRequestEntityTooLarge}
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

func (h *handler) join(r *http.Request, req api.JoinRequest) (any, error) {
	if req.Code != "" {
		if len(req.Addrs) > 0 && !strings.Contains(req.Code, "@") { // a long invitation has its own
			req.Code += "@" + strings.Join(req.Addrs, ",")
		}

		pool, err := h.b.JoinInvited(req.Code, req.Now)
		return api.Joined{Joined: 1, Pool: pool}, err
	}

	if len(req.Addrs) == 0 {
		return nil, api.BadRequest("addrs is missing: expected a list of addresses such as 10.0.0.7:44201")
	}
	n, err := h.b.Join(r.Context(), req.Addrs...)
	return api.Joined{Joined: n}, err
}

func (h *handler) invite(_ *http.Request, req api.InviteRequest) (any, error) {
	return h.b.Invite(req)
}

func (h *handler) leave(w http.ResponseWriter, r *http.Request) error {
	if err := noBody(r); err != nil {
		return err
	}
	return answer(w, struct{}{}, h.b.Leave(r.Context()))
}

func (h *handler) putBlob(w http.ResponseWriter, r *http.Request) error {
	if r.Header.Get(api.CacheHeader) == "1" {
		return receiveBlob(w, r, h.jobs.PutCachedBlob)
	}

	if name := r.Header.Get(api.LinkHeader); name != "" {
		hash, size, err := h.jobs.PutLinkedBlob(r.Context(), name)
		return answer(w, api.Blob{Blob: hash, Size: size}, err)
	}

	if r.Header.Get(api.BlockHeader) == "1" {
		r = r.WithContext(content.AsBlock(r.Context()))
	}
	return receiveBlob(w, r, h.b.PutBlob)
}

func (h *handler) putManifest(w http.ResponseWriter, r *http.Request) error {
	return receiveBlob(w, r, func(ctx context.Context, body io.Reader) (string, int64, error) {
		manifest, err := io.ReadAll(io.LimitReader(body, filetree.MaxManifestBytes))
		if err != nil {
			return "", 0, err
		}

		tree, size, err := h.jobs.PutManifest(ctx, manifest)
		if errors.Is(err, errors.ErrUnsupported) {
			return "", 0, nil
		}
		return tree, size, err
	})
}

func (h *handler) putBlobAgain(w http.ResponseWriter, r *http.Request) error {
	return renewBlob(w, r, h.jobs.PutBlobAgain)
}

// receiveBlob stores the body of a request with put.
func receiveBlob(w http.ResponseWriter, r *http.Request, put func(context.Context, io.Reader) (string, int64, error)) error {
	announced, _ := strconv.ParseInt(r.Header.Get(api.SizeHeader), 10, 64) // 0 means that it is unknown
	body := &bodyReader{r: r.Body}
	hash, size, err := put(r.Context(), blob.Sized(body, max(announced, r.ContentLength)))
	if body.err != nil {
		return api.BadRequest("the upload is incomplete: %v", body.err)
	}
	return answer(w, api.Blob{Blob: hash, Size: size}, err)
}

// bodyReader records an error from reading the request body, so that it can be told apart from an
// error of the store.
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
		return jobs.BadHash(hash)
	}

	f, _, err := h.b.OpenBlob(hash)
	if err != nil {
		return err
	}

	if file, isFile := f.(*os.File); isFile && r.Method == http.MethodHead {
		w.Header().Set(api.FileHeader, file.Name())
	}
	serveBlob(w, r, hash, f)
	return nil
}

// serveBlob sends the blob in f, or the requested range of it, and closes f.
func serveBlob(w http.ResponseWriter, r *http.Request, hash string, f io.ReadSeekCloser) {
	defer f.Close()

	w.Header().Set("ETag", `"`+hash+`"`)
	w.Header().Set("Content-Type", "application/octet-stream")
	w.Header().Set("Content-Disposition", "attachment")
	squeeze.Serve(w, r, func(w http.ResponseWriter) { http.ServeContent(w, r, "", time.Time{}, f) })
}

func (h *handler) dropBlob(w http.ResponseWriter, r *http.Request) error {
	hash := r.PathValue("hash")
	if !tasks.IsHash(hash) {
		return jobs.BadHash(hash)
	}
	if err := noBody(r); err != nil {
		return err
	}

	h.b.DropBlob(hash)
	return answer(w, struct{}{}, nil)
}
