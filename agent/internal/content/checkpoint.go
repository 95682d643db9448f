package content

import (
	"context"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// Take stores the data from r, and keeps it until Discard is called. size is an estimate of its
// length.
func (s *Store) Take(ctx context.Context, r io.Reader, size int64) (tasks.Content, error) {
	hash, size, err := s.Blobs.Take(blob.WithSize(ctx, size), r, MaxBytes)
	return tasks.Content{Blob: hash, Size: size}, err
}

// Discard undoes one Hold or Take, and removes content that nobody else needs.
func (s *Store) Discard(c *tasks.Content) { s.Blobs.Discard(c.Blob) }

// FetchVersion copies c from node, and keeps it as Hold does. It transfers only the chunks that are
// missing from the earlier versions.
func (s *Store) FetchVersion(ctx context.Context, node string, c *tasks.Content, earlier []string) error {
	if node == s.Node {
		return s.Blobs.Hold(c.Blob)
	}

	client, url := s.at(node, c)
	return s.Blobs.FetchVersion(ctx, client, url, c.Blob, c.Size, earlier)
}
