package content

import (
	"bytes"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// maxGathering is the maximum number of concurrent requests in GatherTemp.
const maxGathering = 16

// GatherTemp prefetches small temporary files into the cache, where they stay until the attempt
// that ctx belongs to ends. It gives up silently on an error, since Fetch will run into the same
// error later.
func (s *Store) GatherTemp(ctx context.Context, master string, files []tasks.Content) {
	var trees errgroup.Group
	trees.SetLimit(maxGathering)
	for holder, hashes := range smallByHolder(files) {
		trees.Go(func() error { return s.gatherTree(ctx, holder, hashes) })
	}
	if err := trees.Wait(); err != nil {
		return
	}

	singles, ctx := errgroup.WithContext(ctx)
	singles.SetLimit(maxGathering)
	for _, c := range files {
		if ctx.Err() == nil && !s.Blobs.Has(c.Blob) {
			singles.Go(func() error { return s.gatherSingle(ctx, master, &c) })
		}
	}
	singles.Wait()
}

// gatherTree fetches the blobs that this node lacks from one holder, in a single request. Calls for
// the same holder take turns, because attempts often need the same files. The only error it returns
// is ctx.Err().
func (s *Store) gatherTree(ctx context.Context, holder string, hashes []string) error {
	stored, _ := s.gathering.LoadOrStore(holder, make(chan struct{}, 1))
	turn := stored.(chan struct{})
	select {
	case turn <- struct{}{}:
		defer func() { <-turn }()
	case <-ctx.Done():
		return ctx.Err()
	}

	hashes = slices.DeleteFunc(hashes, s.Blobs.Has)
	if len(hashes) == 0 {
		return nil
	}

	s.readTree(ctx, holder, treeRequest{Blobs: hashes}, func(_ string, data []byte) error {
		hash, _, err := s.Blobs.Put(ctx, bytes.NewReader(data), filetree.MaxBlobBytes, blob.PutOptions{Keep: blob.Cached})
		if err == nil {
			budget.ReleaseAtEnd(ctx, func() { s.Blobs.Release(hash) })
		}
		return err
	})
	return ctx.Err()
}

func (s *Store) gatherSingle(ctx context.Context, master string, c *tasks.Content) error {
	f, err := s.fetchTemp(ctx, master, c)
	if err != nil {
		return err
	}
	return f.Close() // the file stays cached for the job's later tasks
}
