package blob

import (
	"context"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/scagent/scagent/tasks/store/fsutil"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/listing"
)

// serveListing sends the listing of a plain blob.
func (s *Store) serveListing(w http.ResponseWriter, r *http.Request, hash string, data *io.SectionReader) {
	serveWhenDone(w, func() []byte {
		sum := sumOfHash(hash)
		if e := s.lookup(hash); e != nil && e.staged {
			sum = s.hashStaged(r.Context(), e)
		}
		return listing.Encode(r.Context(), data, sum)
	})
}

// serveChunksOfFiles sends a list of chunks for each range that the request lists.
func serveChunksOfFiles(w http.ResponseWriter, r *http.Request, data *io.SectionReader) {
	files, ok := readRanges(w, r, data.Size())
	if !ok {
		return
	}

	serveWhenDone(w, func() (lists []byte) {
		for _, f := range files {
			chunks, err := chunk.Cut(r.Context(), io.NewSectionReader(data, f.At, f.Size), chunk.GrainFor(f.Size))
			if err != nil {
				break
			}
			lists = append(lists, chunk.EncodeList(chunks)...)
		}
		return lists
	})
}

// serveWhenDone sends the result of compute, which must end with the request. Meanwhile it sends
// padding, so that the client doesn't time out.
func serveWhenDone(w http.ResponseWriter, compute func() []byte) {
	done := make(chan []byte)
	go func() { done <- compute() }()

	for {
		select {
		case encoded := <-done:
			w.Write(encoded)
			return
		case <-time.After(fetchIdle / 6):
			io.WriteString(w, chunk.Padding)
			http.NewResponseController(w).Flush()
		}
	}
}

// stagedDigest describes the contents that a staged blob had when it was hashed.
type stagedDigest struct {
	hash  string
	marks func() ([]byte, error)
}

// hashStaged returns the hash of a staged blob, or zero after an error. It records the hash for
// Cache.AddResult, unless a process that outlived its task could still write to the file.
func (s *Store) hashStaged(ctx context.Context, e *entry) listing.Sum {
	f, err := os.Open(e.path)
	if err != nil {
		return listing.Sum{}
	}
	defer f.Close()

	hasWriter := fsutil.HasWriter(f)

	sums := newSums(true)
	if err := sums.read(ctx, io.NewSectionReader(f, 0, e.size)); err != nil {
		return listing.Sum{}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if !hasWriter {
		e.digest = &stagedDigest{sums.hash(), sums.known()}
	}
	return sumOfHash(sums.hash())
}
