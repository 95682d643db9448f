package server

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks"
)

func (h *handler) platforms(r *http.Request, req api.PlatformsRequest) (any, error) {
	return h.jobs.Platforms(r.Context(), req.Target)
}

func (h *handler) putLayer(w http.ResponseWriter, r *http.Request) error {
	return receiveBlob(w, r, h.jobs.PutLayer)
}

func (h *handler) renewLayer(w http.ResponseWriter, r *http.Request) error {
	return renewBlob(w, r, h.jobs.RenewLayer)
}

func (h *handler) keepPack(w http.ResponseWriter, r *http.Request) error {
	return renewBlob(w, r, func(_ context.Context, hash string) (int64, error) {
		return h.jobs.KeepPack(hash, r.Header.Get(api.LinkHeader))
	})
}

// renewBlob handles a request to keep a blob that is already stored. It calls renew with the hash
// from the path, and responds with the hash and size.
func renewBlob(w http.ResponseWriter, r *http.Request, renew func(context.Context, string) (int64, error)) error {
	hash := r.PathValue("hash")
	if !tasks.IsHash(hash) {
		return jobs.BadHash(hash)
	}
	if err := noBody(r); err != nil {
		return err
	}

	size, err := renew(r.Context(), hash)
	return answer(w, api.Blob{Blob: hash, Size: size}, err)
}
