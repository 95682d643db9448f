package image

import (
	"context"
	"io"
	"slices"

	v1 "github.com/google/go-containerregistry/pkg/v1"

	"github.com/scagent/scagent/tasks"
)

// indexFile lists the images of an OCI layout.
const indexFile = "index.json"

// layout is an OCI image layout. docker save writes one since Docker 25.
type layout struct{ files }

func (l *layout) describe(ctx context.Context, platforms []string) (*tasks.Image, error) {
	r, _, err := l.open(indexFile)
	if err != nil {
		return nil, err
	}

	var index manifest
	digest, err := decode(r, &index)
	if err != nil || index.SchemaVersion == 0 {
		return nil, errNoImage
	}

	// Entries may be the platforms of one image, several images, or artifacts.
	all := selection{wanted: platforms}
	var images []v1.Hash
	for _, entry := range distinct(index.Manifests) {
		one := selection{wanted: platforms}
		if err := one.walk(ctx, l, &manifest{Manifests: []v1.Descriptor{entry}}, 0); err != nil {
			return nil, err
		}
		if err := all.merge(&one); err != nil {
			return nil, err
		}
		if len(one.offered) > 0 {
			images = append(images, entry.Digest)
		}
	}

	if len(images) == 1 {
		digest = images[0].String()
	}
	return all.image(digest)
}

// distinct returns one entry for each digest. An image has an entry for each of its tags.
func distinct(entries []v1.Descriptor) (unique []v1.Descriptor) {
	for _, entry := range entries {
		if !slices.ContainsFunc(unique, func(d v1.Descriptor) bool { return d.Digest == entry.Digest }) {
			unique = append(unique, entry)
		}
	}
	return unique
}

func blobPath(hash string) string { return "blobs/sha256/" + hash }

func (l *layout) has(hash string) bool { return exists(l.files, blobPath(hash)) }

func (l *layout) openBlob(_ context.Context, hash string) (io.ReadCloser, error) {
	r, _, err := l.open(blobPath(hash))
	return r, err
}

func (l *layout) openManifest(ctx context.Context, hash string) (io.ReadCloser, error) {
	return l.openBlob(ctx, hash)
}
