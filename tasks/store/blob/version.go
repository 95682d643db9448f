package blob

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// FetchVersion downloads a blob that is a new version of stored blobs, and holds it once. earlier
// lists the hashes of those blobs, which the sender must be allowed to read. Only the chunks that
// they lack are downloaded, whatever the speed of the link. A blob below chunk.MinBytes, or one
// that has too little in common with them, is downloaded whole.
//
// The blob is compared with its hash. It doesn't enter the cache, and Discard removes it.
// FetchVersion returns the same errors as Fetch.
func (s *Store) FetchVersion(ctx context.Context, client *http.Client, from, hash string, size int64, earlier []string) (err error) {
	if !tasks.IsHash(hash) || size < 0 {
		return fmt.Errorf("blob %.64q of %d bytes: invalid hash or size", hash, size)
	}
	if held := s.holdIntact(hash); held {
		return nil
	}
	if err := s.ensureRoom(size); err != nil {
		return err
	}

	d, err := s.beginDownload(client, from, hash, size)
	if err != nil {
		return err
	}
	defer func() { d.end(err) }()
	d.original = true

	if size > chunkBytes {
		if err := d.askMarks(ctx); err != nil {
			return err
		}
	}

	complete := false
	if a := d.planVersion(ctx, earlier); a != nil {
		if complete, err = d.assemble(ctx, a, hash, nil); err != nil {
			return err
		}
	}
	if !complete {
		if err := d.run(ctx, nil); err != nil {
			return err
		}
	}

	if got := d.sums.hash(); got != hash {
		return fmt.Errorf("fetch blob from %s: %w: expected %s, got %s", from, ErrCorrupt, hash, got)
	}
	_, err = d.commit(hash, &entry{holds: 1, verified: true})
	return err
}

// holdIntact holds a blob if the store has it undamaged, and reports whether it did.
func (s *Store) holdIntact(hash string) bool {
	f, _, err := s.Get(hash)
	if err != nil {
		return false
	}
	f.Close()
	return s.Hold(hash) == nil
}

// ensureRoom makes sure that the disk has n free bytes, freeing space if necessary, or returns
// ErrFull. This avoids starting a download that would fill the disk.
func (s *Store) ensureRoom(n int64) error {
	for s.freeBytes(s.dir) < n {
		if made := s.roomFor(n); !made {
			return fmt.Errorf("%w: %s; hint: free some space on that disk", ErrFull, s.dir)
		}
	}
	return nil
}

// planVersion plans how to build the blob from its earlier versions. It returns nil if the whole
// blob should be downloaded.
func (d *download) planVersion(ctx context.Context, earlier []string) *assembly {
	var candidates []sentBlob
	for _, hash := range earlier {
		if e := d.s.lookup(hash); e != nil {
			candidates = append(candidates, sentBlob{hash, e.size})
		}
	}
	if d.total < chunk.MinBytes {
		return nil
	}
	if len(candidates) == 0 {
		d.decline(fallback.BlobNoBase, nil)
		return nil
	}

	o, err := d.askOutline(ctx, "", func(io.Reader, int64) error { return ErrCorrupt })
	if err != nil || o.Size != d.total {
		d.decline(fallback.BlobNotDescribed, err)
		return nil // the whole download reports the error
	}
	return d.plan(ctx, o, candidates)
}
