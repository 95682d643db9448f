package blob

import (
	"context"
	"io"
	"os"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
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

// describeFunc computes a description of a blob, and returns it in encoded form. sum returns the
// blob's hash, which may take a pass over it.
type describeFunc func(ctx context.Context, data *io.SectionReader, sum func() listing.Sum) []byte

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

	sum := func() listing.Sum { return sumOfHash(hash) }
	if e.staged {
		sum = func() listing.Sum { return s.hashStaged(e, f) }
	}
	return compute(s.ctx, io.NewSectionReader(f, 0, e.size), sum)
}

// stagedDigest describes the contents that a staged blob had when it was hashed.
type stagedDigest struct {
	hash  string
	marks func() ([]byte, error)
}

// hashStaged returns the hash of a staged blob, or zero after an error. It records the hash for
// CacheResult, unless a process that outlived its task could still write to the file.
func (s *Store) hashStaged(e *entry, f *os.File) listing.Sum {
	hasWriter := fsutil.HasWriter(f)

	sums := newSums(true)
	if err := sums.read(s.ctx, io.NewSectionReader(f, 0, e.size)); err != nil {
		return listing.Sum{}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if !hasWriter {
		e.digest = &stagedDigest{sums.hash(), sums.known()}
	}
	return sumOfHash(sums.hash())
}

func listChunks(ctx context.Context, data *io.SectionReader, _ func() listing.Sum) []byte {
	chunks, err := chunk.Cut(ctx, data, chunk.GrainFor(data.Size()))
	if err != nil {
		return nil
	}
	return chunk.EncodeList(chunks)
}

func listFiles(ctx context.Context, data *io.SectionReader, sum func() listing.Sum) []byte {
	l, err := listing.Of(ctx, data, sum())
	if err != nil || l.Size == 0 {
		return nil
	}
	return l.Encode()
}
