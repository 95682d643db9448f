package image

import (
	"context"
	"io"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// renewInterval is how often held layers are renewed. It is well below the 10 minutes for which an
// agent keeps a layer that no task uses.
const renewInterval = 2 * time.Minute

// heldLayers wraps a LayerStore, and periodically renews every layer that it has found or stored so
// that the agent doesn't delete it.
type heldLayers struct {
	store  api.LayerStore
	hashes sync.Map // the keys are strings
}

// holdLayers wraps store so that the layers found or stored through it are kept until release is
// called, and for a few minutes afterwards.
func holdLayers(ctx context.Context, store api.LayerStore) (_ api.LayerStore, release func()) {
	h := &heldLayers{store: store}
	ctx, cancel := context.WithCancel(ctx)

	var renewing sync.WaitGroup
	renewing.Go(func() { h.renew(ctx) })
	return h, func() {
		cancel()
		renewing.Wait()
	}
}

func (h *heldLayers) renew(ctx context.Context) {
	for {
		select {
		case <-time.After(renewInterval):
		case <-ctx.Done():
			return
		}

		for hash := range h.hashes.Range {
			h.store.HasLayer(ctx, hash.(string)) // a lost layer is reported when the job is submitted
		}
	}
}

func (h *heldLayers) HasLayer(ctx context.Context, hash string) (bool, error) {
	has, err := h.store.HasLayer(ctx, hash)
	if has {
		h.hashes.Store(hash, true)
	}
	return has, err
}

func (h *heldLayers) PutLayer(ctx context.Context, r io.Reader, size int64) (string, error) {
	hash, err := h.store.PutLayer(ctx, r, size)
	if err == nil {
		h.hashes.Store(hash, true)
	}
	return hash, err
}
