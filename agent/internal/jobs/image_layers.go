package jobs

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/tasks/store/blob"
)

// layerStore is the api.LayerStore of a Service.
type layerStore struct{ svc *Service }

// Layers returns the store for the layers of an image that the caller fetches itself.
func (svc *Service) Layers() api.LayerStore { return layerStore{svc} }

// put stores a layer in the layer cache, or as an ordinary blob if the agent has no such cache.
func (l layerStore) put(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	if cache := l.svc.cfg.Layers(); cache != nil {
		return cache.Images.PutLayer(ctx, r, content.MaxBytes)
	}
	return l.svc.backend.PutBlob(ctx, r)
}

// renew protects a layer from eviction for the next few minutes, and returns its size. If only the
// keepers have the layer, it copies it from them.
func (l layerStore) renew(ctx context.Context, hash string) (size int64, err error) {
	size, err = l.renewOwn(hash)
	if errors.Is(err, blob.ErrNotFound) && l.copyFromKeepers(ctx, hash) {
		return l.renewOwn(hash)
	}
	return size, err
}

func (l layerStore) renewOwn(hash string) (size int64, err error) {
	if cache := l.svc.cfg.Layers(); cache != nil {
		return cache.Images.RenewLayer(hash)
	}

	f, size, err := l.svc.backend.OpenBlob(hash)
	if err != nil {
		return 0, err
	}
	return size, f.Close()
}

// copyFromKeepers tries to copy a layer from the keepers, and reports whether it succeeded. If it
// didn't, the caller can still use the registry.
func (l layerStore) copyFromKeepers(ctx context.Context, hash string) bool {
	owners := l.svc.cfg.Owners()
	for _, pool := range owners.presentPools() {
		err := owners.Pool.Call(ctx, http.MethodGet, pool, content.Path+hash, nil, func(body io.Reader) error {
			_, _, err := l.put(ctx, blob.Sized(body, sizeOfAnswer(body)))
			return err
		})
		if err == nil {
			return true
		}
	}
	return false
}

// HasLayer implements api.LayerStore.
func (l layerStore) HasLayer(ctx context.Context, hash string) (bool, error) {
	_, err := l.renew(ctx, hash)
	if errors.Is(err, blob.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// PutLayer implements api.LayerStore.
func (l layerStore) PutLayer(ctx context.Context, r io.Reader, size int64) (hash string, err error) {
	hash, _, err = l.put(ctx, blob.Sized(r, size))
	return hash, err
}

// PutLayer stores a layer of an image.
func (svc *Service) PutLayer(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	return layerStore{svc}.put(ctx, r)
}

// RenewLayer protects a layer from eviction for the next few minutes, and returns its size.
func (svc *Service) RenewLayer(ctx context.Context, hash string) (size int64, err error) {
	size, err = layerStore{svc}.renew(ctx, hash)
	if errors.Is(err, blob.ErrDamaged) { // the store has removed it
		err = blob.ErrNotFound
	}
	return size, err
}
