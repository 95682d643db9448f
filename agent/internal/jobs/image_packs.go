package jobs

import (
	"context"
	"errors"
	"path/filepath"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/catalog"
)

// The layers of a snapshot are accepted without a comparison with their hashes, see blob.Images.

// KeepPack protects a pack (a layer of a snapshot) from eviction for the next few minutes, and
// returns its size. link is the value of api.LinkHeader, or empty.
func (svc *Service) KeepPack(hash, link string) (size int64, err error) {
	store := svc.cfg.Layers()
	switch {
	case store == nil:
		return 0, blob.ErrNotFound
	case link == "":
		return store.Images.RenewPack(hash)
	case !strings.HasPrefix(link, api.LinkPrefix) || filepath.Base(link) != link:
		return 0, api.BadRequest("invalid %s header %.80q: expected the name of a link in the blob store", api.LinkHeader, link)
	}
	return store.Images.AdoptLinkedPack(hash, link, svc.cfg.Temporary)
}

// KeepPack implements api.PackStore for a caller in this process.
func (l layerStore) KeepPack(_ context.Context, hash, path string) (bool, error) {
	_, err := l.svc.KeepPack(hash, "")
	if store := l.svc.cfg.Layers(); errors.Is(err, blob.ErrNotFound) && store != nil && path != "" {
		_, err = store.Images.AdoptPack(hash, path, l.svc.cfg.Temporary)
	}

	if errors.Is(err, blob.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

// pack checks that the agent has a snapshot's layer, and sets its size. Unlike blob, it doesn't
// verify the hash of a layer that is already here.
func (c *converter) pack(to *tasks.Content, field string) error {
	if tasks.IsHash(to.Blob) {
		if to.Size = c.b.PackSize(to.Blob); to.Size > 0 {
			return nil
		}
	}
	return c.blob(to, field)
}

// smallerSnapshot returns a hint on how to shrink a snapshot that doesn't fit, or "" if it has none
// to give.
func (c *converter) smallerSnapshot(v *tasks.ImageVariant) string {
	if !v.Snapshot {
		return ""
	}

	f, _, err := c.b.OpenBlob(v.Layers[0].Blob)
	if err != nil {
		return ""
	}
	defer f.Close()

	l, err := catalog.ReadListing(f)
	if err != nil {
		return ""
	}
	return "; hint: or " + catalog.Remedy(l.Largest)
}
