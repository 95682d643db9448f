package content

import (
	"context"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/hints"
)

// OpenTemp opens a content at its holder, or else at a worker that has a copy from a later task. It stores nothing here.
// The error is the *tasks.TempError for the holder. The file is readable until ctx ends.
func (s *Store) OpenTemp(ctx context.Context, c *tasks.Content) (_ io.ReadSeekCloser, failure error) {
	for _, node := range s.tempSources(c) {
		f, err := s.openAtHolder(ctx, &tasks.Content{Blob: c.Blob, Size: c.Size, Holder: node})
		if err == nil {
			return f, nil
		}

		if node == c.Holder {
			failure = err
		}
		if ctx.Err() == nil && !tempError(c, err).Lost {
			s.silent.add(node)
		}
	}
	return nil, failure
}

// tempSources returns the nodes to ask for a content. Its holder comes first, unless that has been silent.
func (s *Store) tempSources(c *tasks.Content) (nodes []string) {
	for _, id := range s.Hints.Holders(hints.KeyOf(c.Blob)) {
		m, listed := s.Member(id)
		mayAnswer := listed && m.Status.Present() && !s.silent.has(id)
		if mayAnswer && id != c.Holder {
			nodes = append(nodes, id)
		}
	}

	if s.silent.has(c.Holder) {
		return append(nodes, c.Holder)
	}
	return slices.Insert(nodes, 0, c.Holder)
}
