package content

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/membership/wake"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/catalog"
)

const (
	// packedPatience is how long the fetch of a file is retried while its master is in the pool.
	packedPatience = 30 * time.Second
	// maxRefusals is how many times a file may turn out missing or damaged before the reader gives
	// up.
	maxRefusals = 3
	// aheadBytes limits the size of one prefetch request. A task that needs one of its files has to
	// wait for the files before it.
	aheadBytes = 4 << 20
	// maxAheadRequests is the maximum number of concurrent prefetch requests.
	maxAheadRequests = 6
)

var packedPauses = backoff.Pauses{First: 50 * time.Millisecond, Max: 2 * time.Second}

// arrivals tracks the snapshot files that this node is currently downloading.
type arrivals struct {
	mu     sync.Mutex
	byHash map[string]*arrival
}

// arrival is one try to fetch a file.
type arrival struct {
	catalog.Packed
	reader *SnapshotReader
	ended  context.Context // its cause is errArrived, or the failure
	end    context.CancelCauseFunc
}

var errArrived = errors.New("the file has arrived")

func (as *arrivals) of(hash string) *arrival {
	as.mu.Lock()
	defer as.mu.Unlock()
	return as.byHash[hash]
}

// begin returns the download in progress for file, or registers a new one. If isNew is true, the
// caller must fetch the file.
func (as *arrivals) begin(r *SnapshotReader, file catalog.Packed) (_ *arrival, isNew bool) {
	as.mu.Lock()
	defer as.mu.Unlock()

	if a := as.byHash[file.Hash]; a != nil {
		return a, false
	}
	if as.byHash == nil {
		as.byHash = map[string]*arrival{}
	}

	a := &arrival{Packed: file, reader: r}
	a.ended, a.end = context.WithCancelCause(context.Background())
	as.byHash[file.Hash] = a
	return a, true
}

func (as *arrivals) finish(a *arrival, result error) {
	as.mu.Lock()
	defer as.mu.Unlock()

	if as.byHash[a.Hash] == a {
		delete(as.byHash, a.Hash)
	}
	a.end(result)
}

// SnapshotReader fetches the files of one snapshot into the cache, and keeps them there until
// Close. It implements lazyfs.Source.
type SnapshotReader struct {
	s               *Store
	master, listing string

	ctx        context.Context // ends with Close
	cancel     context.CancelFunc
	requests   sync.WaitGroup
	aheadTurns chan struct{}

	mu    sync.Mutex
	held  map[string]bool  // by hash
	hints map[tasks.ID]int // how many hints the master has sent, by run
}

// OpenSnapshot returns a reader for the snapshot with the given listing, which fetches its files
// from master.
func (s *Store) OpenSnapshot(master, listing string) *SnapshotReader {
	r := &SnapshotReader{s: s, master: master, listing: listing, held: map[string]bool{}, hints: map[tasks.ID]int{}}
	r.aheadTurns = make(chan struct{}, maxAheadRequests)
	r.ctx, r.cancel = context.WithCancel(context.Background())
	return r
}

// Close stops the transfers and releases the files, so that the cache may evict them.
func (r *SnapshotReader) Close() {
	r.mu.Lock()
	r.cancel()
	r.mu.Unlock()
	r.requests.Wait()

	r.mu.Lock()
	defer r.mu.Unlock()
	for hash := range r.held {
		r.s.Blobs.Release(hash)
	}
	clear(r.held)
}

// IsAway reports whether the snapshot's master is currently absent from the pool.
func (r *SnapshotReader) IsAway() bool {
	m, isListed := r.s.Member(r.master)
	return r.master != r.s.Node && (!isListed || !m.Status.Present())
}

// Path returns the path of file in the cache, fetching it if necessary. It keeps waiting while the
// master is away, because only the worker knows how long a task may run without its master.
func (r *SnapshotReader) Path(ctx context.Context, run tasks.ID, file catalog.Packed) (string, error) {
	if !tasks.IsHash(file.Hash) || !tasks.IsHash(file.Pack) {
		return "", catalog.ErrBad
	}

	var tries, refusals int
	var failingSince time.Time
	var isDamaged bool
	for {
		if path, isCached := r.cachedPath(file); isCached {
			return path, nil
		}

		err := r.await(ctx, run, file, isDamaged)
		if err == nil {
			continue
		}

		isDamaged = isDamaged || errors.Is(err, catalog.ErrDamaged)
		if errors.Is(err, catalog.ErrDamaged) || errors.Is(err, blob.ErrNotFound) {
			refusals++
		}
		if failingSince.IsZero() || r.IsAway() {
			failingSince = time.Now()
		}

		switch {
		case isDamaged && refusals == maxRefusals:
			return "", catalog.ErrDamaged
		case refusals == maxRefusals, time.Since(failingSince) > packedPatience, isOwnFailure(ctx, err), r.ctx.Err() != nil:
			return "", err
		}

		tries++
		if !wake.Wait(ctx, time.After(packedPauses.Nth(tries))) {
			return "", context.Cause(ctx)
		}
	}
}

// cachedPath returns the path of file if the cache has an intact copy, and protects that copy from
// eviction.
func (r *SnapshotReader) cachedPath(file catalog.Packed) (path string, isCached bool) {
	if r.s.Blobs.Hold(file.Hash) != nil {
		return "", false
	}

	f, size, err := r.s.Blobs.Get(file.Hash)
	if err != nil { // the store has removed the file, along with its holds
		r.forget(file.Hash)
		return "", false
	}
	f.Close()

	r.keep(file.Hash)
	return f.Name(), size == file.Size
}

// keep takes over one Blobs.Hold from the caller, and releases it in Close. If the reader already
// holds the file or is closed, it releases the hold at once.
func (r *SnapshotReader) keep(hash string) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.held[hash] || r.ctx.Err() != nil {
		r.s.Blobs.Release(hash)
		return
	}
	r.held[hash] = true
}

func (r *SnapshotReader) forget(hash string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.held, hash)
}

// await tries once to fetch file, or waits for a download that is already in progress. It returns
// nil if the file should be in the cache. It also returns nil if another snapshot's download
// failed, so that the caller tries again.
func (r *SnapshotReader) await(ctx context.Context, run tasks.ID, file catalog.Packed, isDamaged bool) error {
	a, isNew := r.s.arrivals.begin(r, file)
	if isNew {
		r.forget(file.Hash)
		r.start([]*arrival{a}, func() { r.fetch(&packedFetch{run: run, isAwaited: true, check: isDamaged}, []*arrival{a}) })
	}

	select {
	case <-ctx.Done():
		return context.Cause(ctx)
	case <-a.ended.Done():
	}

	if err := context.Cause(a.ended); err != errArrived && a.reader == r {
		return err
	}
	return nil
}

// start runs the fetch of some files in the background, unless the reader is closed.
func (r *SnapshotReader) start(files []*arrival, fetch func()) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if r.ctx.Err() != nil {
		r.fail(files, blob.ErrClosed)
		return
	}
	r.requests.Go(fetch)
}

func (r *SnapshotReader) fail(files []*arrival, err error) {
	for _, a := range files {
		r.s.arrivals.finish(a, err)
	}
}

// FetchAhead prefetches files in the background. It doesn't retry after a failure.
func (r *SnapshotReader) FetchAhead(run tasks.ID, files []catalog.Packed) {
	files = slices.DeleteFunc(slices.Clone(files), func(f catalog.Packed) bool {
		return !tasks.IsHash(f.Hash) || r.s.Blobs.Has(f.Hash) || r.s.arrivals.of(f.Hash) != nil
	})

	for len(files) > 0 {
		count, bytes := 0, int64(0)
		for count < min(len(files), maxPackedFiles) && (count == 0 || bytes+files[count].Stored <= aheadBytes) {
			bytes += files[count].Stored
			count++
		}

		some := files[:count]
		files = files[count:]
		r.start(nil, func() { r.fetchInTurn(run, some) })
	}
}

// fetchInTurn waits for one of the maxAheadRequests turns, and then prefetches files. It claims the
// files only once it has its turn, so that a task that needs one sooner can fetch it without
// waiting.
func (r *SnapshotReader) fetchInTurn(run tasks.ID, files []catalog.Packed) {
	select {
	case r.aheadTurns <- struct{}{}:
		defer func() { <-r.aheadTurns }()
	case <-r.ctx.Done():
		return
	}

	var claimed []*arrival
	for _, file := range files {
		if r.s.Blobs.Has(file.Hash) {
			continue
		}
		if a, isNew := r.s.arrivals.begin(r, file); isNew {
			claimed = append(claimed, a)
		}
	}

	if len(claimed) > 0 {
		r.fetch(&packedFetch{run: run}, claimed)
	}
}
