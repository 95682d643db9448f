package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
)

// After a broken connection, a download continues where it stopped. It fails after fetchTries
// connections in a row that brought no data.
const (
	fetchTries   = 5
	fetchBackoff = 100 * time.Millisecond // before the second try; doubles for each further one
	fetchIdle    = 30 * time.Second       // maximum time without data on a connection
)

// errPermanent marks an answer that a retry would not change.
var errPermanent = errors.New("refused")

// errRoomMade ends a request during which the disk was full. The next request continues.
var errRoomMade = errors.New("the disk was full, and has space again")

// Fetch opens the blob with the given hash and size. If the store does not have it, Fetch downloads
// it from a URL that ServeHTTP serves. Concurrent calls for one hash share a download.
//
// A large blob has only been compared with the checksum of its sender, not with its hash. If
// another caller fetches it from a different host, Fetch hashes it first. So a forged blob only reaches
// callers that fetch from the forger.
//
// Errors are ErrNotFound, ErrCorrupt (the data has another hash or size), ErrFull, ErrClosed, the
// cause of ctx, and the error of the last connection. Fetch does not follow redirects.
func (s *Store) Fetch(ctx context.Context, client *http.Client, from, hash string, size int64) (*Held, error) {
	u, err := url.Parse(from)
	if err != nil || u.Host == "" || !tasks.IsHash(hash) || size < 0 {
		return nil, fmt.Errorf("blob %.64q of %d bytes from %.200q: invalid hash, size or URL", hash, size, from)
	}
	for {
		s.mu.Lock()
		if s.closed() {
			s.mu.Unlock()
			return nil, ErrClosed
		}
		e := s.blobs[hash]
		if e != nil && (e.verified || e.source == u.Host) {
			s.holdLocked(hash, e, 1)
			s.mu.Unlock()
			if h, err := s.held(hash, e); !errors.Is(err, ErrNotFound) {
				return h, err
			}
			continue
		}
		inProgress := s.fetching[hash]
		if inProgress == nil && e == nil {
			s.fetching[hash] = make(chan struct{})
			s.fetched++
		}
		s.mu.Unlock()

		switch {
		case inProgress != nil:
			select {
			case <-inProgress:
			case <-ctx.Done():
				return nil, context.Cause(ctx)
			}
		case e != nil: // Get verifies the blob or drops it; then try again
			if f, _, err := s.Get(hash); err == nil {
				f.Close()
			} else if !errors.Is(err, ErrNotFound) {
				return nil, err
			}
		default:
			e, err := s.fetch(ctx, client, from, u.Host, hash, size)
			s.wakeWaiters(hash)
			if err != nil {
				return nil, err
			}
			return s.held(hash, e)
		}
	}
}

// wakeWaiters wakes the callers that wait for a download or a copy.
func (s *Store) wakeWaiters(hash string) {
	s.mu.Lock()
	close(s.fetching[hash])
	delete(s.fetching, hash)
	s.mu.Unlock()
}

// held opens e, which the caller has held. It returns ErrNotFound if the file is gone; then another
// blob may have taken its place.
func (s *Store) held(hash string, e *entry) (*Held, error) {
	f, err := os.Open(e.path)
	if err == nil {
		return &Held{File: f, s: s, hash: hash, e: e}, nil
	}
	gone := errors.Is(err, fs.ErrNotExist)
	if !gone || !s.drop(hash, e) {
		s.Release(hash)
	}
	if gone {
		return nil, notFound(hash)
	}
	return nil, fmt.Errorf("blob: %w", err)
}

// fetch downloads a blob and holds it once.
func (s *Store) fetch(ctx context.Context, client *http.Client, from, host, hash string, size int64) (*entry, error) {
	in, err := s.begin(size < BulkBytes)
	if err != nil {
		return nil, err
	}
	defer in.discard()
	if err := in.download(ctx, client, from, hash, size); err != nil {
		return nil, err
	}
	e := &entry{holds: 1, cached: true, verified: size < BulkBytes, source: host}
	if in.senderSum == nil && !e.verified { // without a checksum, the hash must match
		e.verified, in.sums = true, newSums(true)
		if err := in.sums.read(s.ctx, io.NewSectionReader(in.f, 0, size)); err != nil {
			return nil, fmt.Errorf("blob %s: %w", hash, err)
		}
	}
	if !e.verified {
		err = in.checkSum(from)
	} else if got := in.sums.hash(); got != hash {
		err = fmt.Errorf("fetch blob from %s: %w: want %s, got %s", from, ErrCorrupt, hash, got)
	}
	if err != nil {
		return nil, err
	}
	return in.commit(hash, e)
}

// checkSum compares the data with the checksum that the sender reported.
func (in *inbound) checkSum(from string) error {
	if in.senderSum == nil {
		return fmt.Errorf("fetch blob from %s: %w: the sender reports no checksum", from, ErrCorrupt)
	}
	if *in.senderSum != in.sums.crc {
		return fmt.Errorf("fetch blob from %s: %w: want checksum %08x, got %08x", from, ErrCorrupt, *in.senderSum, in.sums.crc)
	}
	return nil
}

// Receive downloads a blob that another node has staged, holds it once, and returns its hash. Its
// errors are those of Fetch.
func (s *Store) Receive(ctx context.Context, client *http.Client, from string, size int64) (hash string, err error) {
	in, err := s.begin(true)
	if err != nil {
		return "", err
	}
	defer in.discard()
	if err := in.download(ctx, client, from, path.Base(from), size); err != nil {
		return "", err
	}
	if err := in.checkSum(from); err != nil {
		return "", err
	}
	hash = in.sums.hash()
	_, err = in.commit(hash, &entry{holds: 1, verified: true})
	return hash, err
}

// download fetches the data of a blob, and the checksum of the sender. It reconnects as often as
// needed.
func (in *inbound) download(ctx context.Context, client *http.Client, from, name string, size int64) error {
	direct := *client
	direct.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	most := int64(0) // largest size so far: a server without ranges starts again each time
	whole := false
	for tries := 0; ; {
		err := in.receive(ctx, &direct, from, name, size)
		if err == nil {
			if whole || in.senderSum != nil || size < BulkBytes {
				return nil
			}
			whole = true // the sender has computed the checksum meanwhile: ask for it
			continue
		}
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		if errors.Is(err, errPermanent) || errors.Is(err, ErrCorrupt) || errors.Is(err, ErrFull) || errors.Is(err, ErrNotFound) {
			return fmt.Errorf("fetch blob from %s: %w", from, err)
		}
		if in.size > most || errors.Is(err, errRoomMade) {
			most, tries = in.size, 0
		}
		tries++
		if tries == fetchTries {
			return fmt.Errorf("fetch blob from %s: gave up at %d of %d bytes: %w", from, in.size, size, err)
		}
		select {
		case <-time.After(fetchBackoff << (tries - 1)):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// receive makes one request for the missing data, and returns nil when the blob is complete. Then a
// further call only requests the checksum.
func (in *inbound) receive(ctx context.Context, client *http.Client, from, name string, size int64) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(fetchIdle, func() { cancel(fmt.Errorf("no data for %v", fetchIdle)) })
	defer idle.Stop()

	whole := in.size == size && size > 0
	method := http.MethodGet
	if whole {
		method = http.MethodHead
	}
	req, err := http.NewRequestWithContext(ctx, method, from, nil)
	if err != nil {
		return fmt.Errorf("%w: %w", errPermanent, err)
	}
	req.Header.Set("Accept-Encoding", "identity")
	if in.size > 0 && !whole {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", in.size))
		req.Header.Set("If-Range", `"`+name+`"`)
	}
	resp, err := client.Do(req)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer resp.Body.Close()
	switch {
	case resp.StatusCode == http.StatusPartialContent &&
		strings.HasPrefix(resp.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", in.size)):
	case resp.StatusCode == http.StatusOK:
		if !whole {
			err = in.restart()
		}
	case resp.StatusCode == http.StatusNotFound:
		err = ErrNotFound
	case resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests:
		err = fmt.Errorf("the answer was %s", resp.Status)
	default:
		err = fmt.Errorf("%w: the answer was %s", errPermanent, resp.Status)
	}
	if err != nil {
		return err
	}
	if crc, err := strconv.ParseUint(resp.Header.Get(sumHeader), 16, 32); err == nil {
		senderSum := uint32(crc)
		in.senderSum = &senderSum
	}
	if whole {
		return nil
	}
	if n := resp.ContentLength; n >= 0 && in.size+n != size {
		return fmt.Errorf("%w: want %d bytes, got %d", ErrCorrupt, size, in.size+n)
	}
	if b, ok := resp.Body.(*bulkBody); ok && b.canMove() {
		err = in.move(b, size, idle)
	} else {
		err = in.copy(ctx, &idleReader{r: resp.Body, idle: idle}, size)
	}
	switch {
	case errors.Is(err, ErrTooLarge):
		return fmt.Errorf("%w: got more than %d bytes", ErrCorrupt, size)
	case in.size == size: // a later error does not matter
		return nil
	case err != nil:
		return cmp.Or(context.Cause(ctx), err)
	}
	return fmt.Errorf("%w: want %d bytes, got %d", ErrCorrupt, size, in.size)
}

// The kernel moves the data in pieces. A second goroutine reads them back from the file and adds them to
// in.sums. It is at most moveAhead pieces behind, so they are still in the cache of the kernel.
const (
	moveBytes = 1 << 20
	moveAhead = 64
)

// move appends the body b, like copy, until the blob has size bytes.
func (in *inbound) move(b *bulkBody, size int64, idle *time.Timer) error {
	queue := make(chan int64, moveAhead)
	var sumError error
	var summing sync.WaitGroup
	at := in.size
	summing.Go(func() {
		for n := range queue {
			if sumError == nil {
				sumError = in.sums.read(in.s.ctx, io.NewSectionReader(in.f, at, n))
			}
			at += n
		}
	})
	var err error
	for in.size < size && err == nil {
		idle.Reset(fetchIdle)
		var n int64
		n, err = b.moveTo(in.f, min(moveBytes, size-in.size))
		in.size += n
		queue <- n
	}
	idle.Stop()
	close(queue)
	summing.Wait()
	switch {
	case sumError != nil:
		return fmt.Errorf("%w: blob store: %w", errPermanent, sumError)
	case err != nil && isFull(err) && in.s.roomFor(size-in.size):
		return errRoomMade
	case err != nil && isFull(err):
		return in.s.writeError(err)
	}
	return err
}

// restart discards the received data.
func (in *inbound) restart() error {
	if in.size == 0 {
		return nil
	}
	in.size, in.sums = 0, newSums(in.sums.sha != nil)
	_, err := in.f.Seek(0, io.SeekStart)
	if err == nil {
		err = in.f.Truncate(0)
	}
	if err != nil {
		return in.s.writeError(err)
	}
	return nil
}

// idleReader restarts a timer for each Read, and stops it after that.
type idleReader struct {
	r    io.Reader
	idle *time.Timer
}

func (r *idleReader) Read(b []byte) (int, error) {
	r.idle.Reset(fetchIdle)
	defer r.idle.Stop()
	return r.r.Read(b)
}
