package blob

import (
	"context"
	"io"
	"time"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/listing"
)

// listTime is how long a description stays in memory, for further receivers.
const listTime = 10 * time.Second

// description is the listing of a blob or the list of its chunks. All receivers share it.
type description struct {
	done    chan struct{} // closed when encoded is set
	encoded []byte        // empty after an error; the receivers then ask for the whole blob
}

type descriptionKey struct{ hash, ending string }

// describeFunc computes a description of a blob, and returns it in encoded form. sum is the blob's
// hash, or zero for a staged blob.
type describeFunc func(ctx context.Context, data *io.SectionReader, sum listing.Sum) []byte

// describe returns a description of a blob, and starts to compute it if needed.
func (s *Store) describe(hash, ending string, compute describeFunc) *description {
	key := descriptionKey{hash, ending}
	d := &description{done: make(chan struct{})}
	if other, exists := s.lists.LoadOrStore(key, d); exists {
		return other.(*description)
	}

	s.mu.Lock()
	defer s.mu.Unlock()

	if s.closed() {
		close(d.done)
		return d
	}
	s.wg.Go(func() {
		d.encoded = s.computeDescription(hash, compute)
		close(d.done)
		time.AfterFunc(listTime, func() { s.lists.Delete(key) })
	})
	return d
}

func (s *Store) computeDescription(hash string, compute describeFunc) []byte {
	f, e, err := s.open(hash, trustOfSender)
	if err != nil {
		return nil
	}
	defer f.Close()

	var sum listing.Sum
	if !e.staged {
		sum = sumOfHash(hash)
	}
	return compute(s.ctx, io.NewSectionReader(f, 0, e.size), sum)
}

func listChunks(ctx context.Context, data *io.SectionReader, _ listing.Sum) []byte {
	chunks, err := chunk.Cut(ctx, data, chunk.GrainFor(data.Size()))
	if err != nil {
		return nil
	}
	return chunk.EncodeList(chunks)
}

func listFiles(ctx context.Context, data *io.SectionReader, sum listing.Sum) []byte {
	l, err := listing.Of(ctx, data, sum)
	if err != nil || l.Size == 0 {
		return nil
	}
	return l.Encode()
}
