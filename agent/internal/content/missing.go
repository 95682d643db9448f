package content

import (
	"context"
	"errors"
	"slices"
	"sync"

	"golang.org/x/sync/errgroup"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// maxTempChecks is how many files Missing checks at once.
const maxTempChecks = 8

// Missing returns the hashes of the temporary files that are lost or damaged on their holder. An
// error means that a holder didn't respond. Copies on other workers are ignored, because the caller
// has already failed to find them.
func (s *Store) Missing(ctx context.Context, files []tasks.Content) (missing []string, _ error) {
	if len(files) > maxTempChecks {
		files = s.withoutListed(ctx, files)
	}

	var mu sync.Mutex
	g, ctx := errgroup.WithContext(ctx)
	g.SetLimit(maxTempChecks)

	for _, c := range files {
		g.Go(func() error {
			lost, err := s.isLost(ctx, &c)
			if lost {
				mu.Lock()
				defer mu.Unlock()
				missing = append(missing, c.Blob)
			}
			return err
		})
	}

	err := g.Wait()
	return missing, err
}

// withoutListed asks each holder, in one request, which of the small files it has intact. It
// returns the remaining files, which must be checked one by one.
func (s *Store) withoutListed(ctx context.Context, files []tasks.Content) []tasks.Content {
	files = slices.Clone(files)
	for holder, hashes := range smallByHolder(files) {
		listed := map[string]bool{}
		s.readTree(ctx, holder, treeRequest{Blobs: hashes, OnlyNames: true}, func(hash string, _ []byte) error {
			listed[hash] = true
			return nil
		})
		files = slices.DeleteFunc(files, func(c tasks.Content) bool { return c.Holder == holder && listed[c.Blob] })
	}
	return files
}

func (s *Store) isLost(ctx context.Context, c *tasks.Content) (bool, error) {
	if err := ctx.Err(); err != nil {
		return false, err
	}

	f, err := s.openAtHolder(ctx, c)
	if err == nil {
		return false, f.Close()
	}

	if failure, ok := errors.AsType[*execution.TempError](err); ok && failure.Lost {
		return true, nil
	}
	return false, err
}
