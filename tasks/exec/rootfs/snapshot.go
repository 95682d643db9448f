package rootfs

import (
	"context"
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/lazyfs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/catalog"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// acquireSnapshot returns the image for a snapshot. It mounts the snapshot through package lazyfs
// or, on a host without FUSE, unpacks its sections.
func (c *Cache) acquireSnapshot(ctx context.Context, a *execution.Attempt, v *tasks.ImageVariant) (*Image, error) {
	l, err := readListing(ctx, a, &v.Layers[0])
	if err != nil {
		return nil, err
	}

	img := &Image{Label: phrase.OneLine(a.Task.Image.Name, 100), Listing: l}
	img.View, err = c.views.Use(a, v.Layers[0].Blob, l)
	if errors.Is(err, lazyfs.ErrNoFUSE) {
		err = c.holdSections(ctx, a, img)
	}
	return img, err
}

func readListing(ctx context.Context, a *execution.Attempt, listing *tasks.Content) (*catalog.Listing, error) {
	r, err := a.Open(ctx, listing)
	if err != nil {
		return nil, fetchError{fmt.Errorf("download the image's file list: %w", err)}
	}
	defer r.Close()

	return catalog.ReadListing(r)
}
