package jobs

import (
	"context"
	"errors"
	"io"
	"path/filepath"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/release"
)

// PutCachedBlob stores a blob that remains in the cache after its tasks have finished. If the agent
// has no cache, it stores an ordinary blob.
func (svc *Service) PutCachedBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	if cache := svc.cfg.Layers(); cache != nil {
		return cache.Put(ctx, r, content.MaxBytes, blob.PutOptions{Keep: blob.Retained})
	}
	return svc.backend.PutBlob(ctx, r)
}

// PutBlobAgain has the same effect as PutCachedBlob for a blob that the agent still has, without
// uploading it again. It returns blob.ErrNotFound if the blob is gone.
func (svc *Service) PutBlobAgain(_ context.Context, hash string) (size int64, err error) {
	cache := svc.cfg.Layers()
	if cache == nil || filetree.IsTreeName(hash) && svc.hasKeeperWithoutManifests() {
		return 0, blob.ErrNotFound
	}

	size, err = cache.PutAgain(hash)
	if errors.Is(err, blob.ErrDamaged) { // the store has removed it
		err = blob.ErrNotFound
	}
	return size, err
}

// PutManifest stores the manifest of a directory, as blob.Store.PutManifest does. It returns
// errors.ErrUnsupported if the directory has to be uploaded as a plain tree.
func (svc *Service) PutManifest(ctx context.Context, manifest []byte) (tree string, size int64, err error) {
	cache := svc.cfg.Layers()
	if cache == nil || svc.hasKeeperWithoutManifests() {
		return "", 0, errors.ErrUnsupported
	}

	tree, size, err = cache.PutManifest(ctx, manifest)
	if errors.Is(err, filetree.ErrBad) {
		err = api.BadRequest("invalid manifest: %v", err)
	}
	return tree, size, err
}

// hasKeeperWithoutManifests reports whether a job might be stored on a keeper that rejects the name
// of a manifest. A keeper whose release isn't known yet counts too.
func (svc *Service) hasKeeperWithoutManifests() bool {
	o := svc.cfg.Owners()
	return o != nil && slices.ContainsFunc(o.Members(), func(m membership.Member) bool {
		return m.Traits.Has(membership.Keeper) && m.Document.Release < release.Manifests
	})
}

// PutLinkedBlob stores a file that the client has linked into the blob store's directory. name is
// the value of api.LinkHeader.
func (svc *Service) PutLinkedBlob(ctx context.Context, name string) (hash string, size int64, err error) {
	store := svc.cfg.Layers()
	if store == nil || !strings.HasPrefix(name, api.LinkPrefix) || filepath.Base(name) != name {
		return "", 0, api.BadRequest("invalid %s header %.80q: expected the name of a link in the blob store", api.LinkHeader, name)
	}
	return store.PutLinked(ctx, name)
}
