package master

import (
	"context"
	"fmt"
	"slices"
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

// measuredContents is a Contents that knows its space.
type measuredContents interface {
	// Promise reserves room for files until done is called, or returns an error for which Full is true. With probe, it
	// does not trust the free space that the disk reports.
	Promise(ctx context.Context, files []*tasks.Content, probe bool) (done func(), err error)
}

// storeFiles fetches the files of the outcome, holds them, and replaces their names by hashes. It syncs those of a
// durable task. After an error it may be called again; files that only lack the sync do not travel twice.
func (f *outputFetch) storeFiles(ctx context.Context) error {
	if f.unsynced == nil {
		files := slices.Clone(f.outcome.Outputs)
		if err := f.fetchIfRoom(ctx, files); err != nil {
			return err
		}
		f.unsynced = files
	}

	if f.t.run.durable {
		if err := f.w.m.syncAll(fileContents(f.unsynced)); err != nil {
			return fmt.Errorf("store the output files: %w", err)
		}
	}

	copy(f.outcome.Outputs, f.unsynced)
	f.unsynced = nil
	return nil
}

// fileContents returns the contents of the files that are not inside the result.
func fileContents(files []tasks.OutputFile) (cs []*tasks.Content) {
	eachFile(files, func(c *tasks.Content) { cs = append(cs, c) })
	return cs
}

// fetchIfRoom is fetchFiles, but no byte travels unless all files fit on the disk.
func (f *outputFetch) fetchIfRoom(ctx context.Context, files []tasks.OutputFile) error {
	store := f.w.m.cfg.Contents
	if measured, ok := store.(measuredContents); ok {
		done, err := measured.Promise(ctx, fileContents(files), f.wasFull)
		if err != nil {
			return err
		}
		defer done()
	}

	err := f.fetchFiles(ctx, files)
	f.wasFull = err != nil && store.Full(err)
	return err
}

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

		name := files[i].Blob
		if err := f.w.m.cfg.Contents.Fetch(f.withTrust(ctx, &files[i]), f.w.ID, &files[i].Content); err != nil {
			err = fmt.Errorf("output %q: %w", files[i].Name, err)
			firstErr.CompareAndSwap(nil, &err)
			return
		}

		f.noteResultHeld(name, &files[i].Content)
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
			f.w.m.cfg.Contents.Discard(&files[i].Content) // the next try needs the space
		}
	}
	return *err
}
