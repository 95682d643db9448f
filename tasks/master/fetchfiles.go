package master

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
)

// Files of one attempt of up to smallFileBytes are fetched side by side, at most maxSmallFetches, so that they share a
// round trip.
const (
	smallFileBytes  = 1 << 20
	maxSmallFetches = 8
)

// fetchFiles fetches the files whose contents are named by hash, all or none.
func (f *outputFetch) fetchFiles(ctx context.Context, files []tasks.OutputFile) error {
	var (
		wg       sync.WaitGroup
		firstErr atomic.Pointer[error]
	)
	fetched := make([]bool, len(files))
	places := make(chan struct{}, maxSmallFetches)

	fetch := func(i int) {
		defer func() { <-places }()

		if err := f.fetchFile(ctx, &files[i].Content); err != nil {
			err = fmt.Errorf("output %q: %w", files[i].Name, err)
			firstErr.CompareAndSwap(nil, &err)
			return
		}
		fetched[i] = true
	}

	for i := range files {
		if files[i].Blob == "" {
			continue
		}

		places <- struct{}{}
		if firstErr.Load() != nil {
			break
		}

		if files[i].Size > smallFileBytes || len(files) == 1 {
			fetch(i)
		} else {
			wg.Go(func() { fetch(i) })
		}
	}
	wg.Wait()

	err := firstErr.Load()
	if err == nil {
		return nil
	}

	for i := range files {
		if fetched[i] {
			f.m.cfg.Contents.Release(&files[i].Content)
		}
	}
	return *err
}

// fetchFile fetches and holds one file. It also syncs that of a durable task to the disk.
func (f *outputFetch) fetchFile(ctx context.Context, c *tasks.Content) error {
	store := f.m.cfg.Contents
	name := c.Blob
	if err := store.Fetch(ctx, f.w.ID, c); err != nil {
		return err
	}

	f.noteResultHeld(name, c)
	if !f.t.run.kind.isDurable() {
		return nil
	}

	err := store.Sync(c)
	if err != nil {
		store.Release(c)
	}
	return err
}
