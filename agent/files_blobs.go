package agent

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/tasks/store/blob"
)

// MaxBlobBytes is the maximum size of one uploaded file, 1 TiB.
const MaxBlobBytes = content.MaxBytes

// PutBlob stores the data from r as a blob, and returns the hash by which tasks can refer to it
// (see tasks.Content). A blob that no task uses is removed after 10 minutes. The size limit is
// MaxBlobBytes. Before Start, it returns ErrNotStarted.
func (q *queue) PutBlob(ctx context.Context, r io.Reader) (hash string, size int64, err error) {
	if !q.hasParts.Load() {
		return "", 0, ErrNotStarted
	}
	return q.contents.Put(ctx, r)
}

// DropBlob undoes one PutBlob. Call it when no further tasks will use the blob. The blob is removed
// once the last task that uses it has ended, unless it is kept for a retry or another PutBlob has
// stored it too.
func (q *queue) DropBlob(hash string) {
	if q.hasParts.Load() {
		q.contents.Withdraw(hash)
	}
}

// OpenBlob opens the blob with the given hash, and also returns its size. The caller must close it.
// OpenBlob returns an error if this agent doesn't have the blob, or if the blob is damaged.
func (q *queue) OpenBlob(hash string) (io.ReadSeekCloser, int64, error) {
	if !q.hasParts.Load() {
		return nil, 0, ErrNotStarted
	}

	f, size, err := q.contents.Get(hash)
	if errors.Is(err, blob.ErrDamaged) { // the caller adds the file's name to this error
		return nil, 0, err
	}
	if err != nil {
		return nil, 0, fmt.Errorf("blob %s: %w", hash, err)
	}
	return f, size, nil
}

// PutStream copies r to the standard input of the tasks whose Task.StdinStream equals name. The
// tasks may already be running. PutStream returns at the end of r, or when all of these tasks have
// ended.
func (q *queue) PutStream(ctx context.Context, name string, r io.Reader) error {
	if err := q.maySubmit(); err != nil {
		return err
	}
	return q.contents.Streams.Write(ctx, name, r)
}
