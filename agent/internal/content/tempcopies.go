package content

import (
	"context"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/holdings"
)

// OpenTemp opens a temporary file for reading, without storing it on this node. It tries the holder
// and the workers that got a copy for a later task. If they all fail, it returns the holder's
// *execution.TempError. The file is readable until ctx is done.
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

// tempSources returns the nodes to ask for c, in order. The holder comes first, or last if it
// recently failed to respond.
func (s *Store) tempSources(c *tasks.Content) (nodes []string) {
	for _, id := range s.Hints.Holders(holdings.KeyOf(c.Blob)) {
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
