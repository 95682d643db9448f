package jobs

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/tasks/store/blob"
)

// PutCachedBlob stores a content that stays in the cache after its tasks, if there is a cache.
func (svc *Service) PutCachedBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	if cache := svc.cfg.Layers(); cache != nil {
		return cache.PutRetained(ctx, r, content.MaxBytes)
	}
	return svc.backend.PutBlob(ctx, r)
}

// PutBlobAgain is PutCachedBlob for a content that the agent still has.
func (svc *Service) PutBlobAgain(_ context.Context, hash string) (size int64, err error) {
	cache := svc.cfg.Layers()
	if cache == nil {
		return 0, blob.ErrNotFound
	}

	size, err = cache.PutAgain(hash)
	if errors.Is(err, blob.ErrDamaged) { // the store has removed it
		err = blob.ErrNotFound
	}
	return size, err
}

// PutLinkedBlob stores the file of schema.LinkHeader.
func (svc *Service) PutLinkedBlob(ctx context.Context, name string) (hash string, size int64, err error) {
	store := svc.cfg.Layers()
	if store == nil || !strings.HasPrefix(name, schema.LinkPrefix) || filepath.Base(name) != name {
		return "", 0, schema.BadRequest("invalid %s header %.80q: expected the name of a link in the blob store", schema.LinkHeader, name)
	}
	return store.PutLinked(ctx, name)
}
