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
	hash, size, err := s.Blobs.Put(ctx, blob.Sized(r, size), MaxBytes, blob.PutOptions{Keep: blob.WhileHeld})
	return tasks.Content{Blob: hash, Size: size}, err
}

// Discard undoes one Hold or Take, and removes content that nobody else needs.
func (s *Store) Discard(c *tasks.Content) { s.Blobs.Discard(c.Blob) }

// FetchVersion copies c from node, and keeps it as Hold does. It transfers only the data that is
// missing from the earlier versions.
func (s *Store) FetchVersion(ctx context.Context, node string, c *tasks.Content, earlier []string) error {
	if node == s.Node {
		return s.Blobs.Hold(c.Blob)
	}

	request := s.request(node, c)
	request.Kin = blob.Kin{Bases: []blob.Member{}, OnAnyLink: true}
	for _, hash := range earlier {
		request.Kin.Bases = append(request.Kin.Bases, blob.Member{Hash: hash})
	}

	_, err := s.Blobs.Download(ctx, request)
	return err
}
