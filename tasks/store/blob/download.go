package blob

import (
	"cmp"
	"context"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

// After a broken connection, a download continues where it stopped. It fails after fetchTries
// connections in a row that brought no data. Once it has received a whole span, it also keeps
// trying for fetchIdle, which is long enough for the sender to restart.
//
// If the sender of a result goes silent and another worker could compute the result again, the
// master waits longer the longer the attempt has run (see tasks/master/internal/patience). So a
// short task soon starts elsewhere, while a long one keeps its result through a restart of the
// worker.
const (
	fetchTries = 5
	fetchIdle  = 30 * time.Second // maximum time without data
)

// fetchPauses separate the tries of a download.
var fetchPauses = backoff.Pauses{First: 100 * time.Millisecond, Max: 1600 * time.Millisecond}

// maxMarksBytes bounds the memory for the marks of a sender. It is enough for a blob of 1.7 TiB.
const maxMarksBytes = 16 << 20

// errPermanent marks an answer that a retry would not change.
var errPermanent = errors.New("refused")

// refusal is an error from Route.Refusal.
type refusal struct{ error }

func (r refusal) Unwrap() error { return r.error }

// errRoomMade ends a request during which the disk was full, after space has been freed. The next
// request continues the download.
var errRoomMade = errors.New("the disk was full, and has space again")

// final reports whether another try would fail like the one that returned err.
func final(err error) bool {
	_, isRefusal := errors.AsType[refusal](err)
	return isRefusal || errors.Is(err, errPermanent) || errors.Is(err, ErrCorrupt) || errors.Is(err, ErrFull) || errors.Is(err, ErrNotFound)
}

// download is the state of a blob that is being received from another node. It belongs to one
// goroutine.
type download struct {
	*inbound
	*Request
	route     Route
	client    http.Client
	from      string         // the blob's URL at the sender
	host      string         // the host in that URL
	total     int64          // the blob's size, or UnknownSize until the sender has told it
	outline   *chunk.Outline // nil unless it was requested
	senderSum string         // the checksum that the sender reported, if any
	piece     int64          // the size of the next piece
	pace      pace

	obstacle *obstacle // why no bases are used, as recorded by decline; may be nil

	fromHolder bool // the last answer came from a peer that had the whole blob

	isAnswerVouched bool      // a trusted node has vouched for the last answer
	vouched         *transfer // set by relyOnChecksums while the download skips hashing

	passed     *transfer       // nil unless other nodes may read the file; constant during run
	nearSender bool            // peers lists every node between this one and the sender; constant while they are in use
	askPeers   func() []string // if not nil, the next request includes PeersHeader
}

// beginDownload prepares a download. It reopens the partial file that an earlier download left, or
// creates an empty file.
func (s *Store) beginDownload(r *Request) (d *download, err error) {
	d = s.newDownload(r)
	d.inbound = s.takePartial(r.Name)

	if d.inbound == nil {
		if d.inbound, err = s.begin(r.Name + "-"); err != nil {
			return nil, err
		}
	}

	d.hasHoles = r.HasHoles
	d.sums.compared = crc32.Size
	d.sums.matched = func(int64) {}
	return d, nil
}

// newDownload returns a download without a file.
func (s *Store) newDownload(r *Request) *download {
	// The members of a tree follow each other closely, so they share connections unless they have marks.
	isBulk := r.Size >= BulkBytes && (!r.isMember || r.Size > spanBytes)

	d := &download{inbound: &inbound{s: s}, Request: r, route: r.From(r.Name, isBulk), total: r.Size, piece: downloadPieceBytes}
	d.from = d.route.URL
	d.host = d.route.host()
	d.client.Transport = d.route.Transport
	d.client.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	return d
}

// takePartial opens the partial file that a broken download of the named blob left, and removes it
// from the index. It returns nil if there is none.
func (s *Store) takePartial(name string) *inbound {
	e := s.lookup(incoming + name)
	if e == nil {
		return nil
	}
	if dropped := s.drop(incoming+name, e); !dropped {
		return nil
	}

	f, err := os.OpenFile(e.path, os.O_RDWR, 0)
	if err != nil {
		return nil
	}
	return &inbound{s: s, f: f, path: e.path, size: e.size, sums: newSums(true)}
}

// end closes the file. If err may be temporary and at least a span was received, the store keeps
// the data for Grace, unless the space is needed. That includes a download that is cancelled or
// ends with the agent.
//
// The next download of the blob continues after the last span that matches its mark. Without marks,
// it continues after the last byte, and starts over if the result is wrong.
func (d *download) end(err error) {
	s := d.s
	key := incoming + d.Name
	mayPass := err != nil && !final(err)

	s.mu.Lock()
	isWorthKeeping := d.f != nil && d.size >= spanBytes
	if mayPass && isWorthKeeping && s.blobs[key] == nil {
		e := &entry{path: d.path, size: d.size}
		s.startGraceLocked(key, e)
		s.addLocked(key, e)
		d.path = ""
	}
	s.mu.Unlock()
	d.discard()
}

// askMarks requests the blob's marks from the sender, and stores them in d.sums.want. A sender may have
// no marks, which is not an error.
func (d *download) askMarks(ctx context.Context) error {
	err := d.retry(ctx, func() error {
		return d.request(ctx, http.MethodGet, d.from+marksPath, 0, func(_ context.Context, resp *http.Response, _ *time.Timer) error {
			size := (d.total/spanBytes + 1) * markBytes

			marks, err := io.ReadAll(io.LimitReader(resp.Body, min(size+1, maxMarksBytes)))
			if err == nil && int64(len(marks)) != size {
				return fmt.Errorf("%w: expected %d bytes of marks, got %d", ErrCorrupt, size, len(marks))
			}
			d.sums.want = marks
			return err
		})
	})

	if errors.Is(err, ErrNotFound) {
		d.sums.want = nil
		return nil
	}
	return err
}

// receiveRest is the receiveFunc of a download without bases.
func (d *download) receiveRest(ctx context.Context, source string) error {
	if source == d.from {
		return d.receive(ctx, source)
	}

	err := d.receive(ctx, source+checkedPath)
	if d.isAnswerVouched && errors.Is(err, io.ErrUnexpectedEOF) { // a peer ends its answer when it stops vouching
		return d.receive(ctx, source+checkedPath)
	}
	return err
}

// rewind removes the data after the last mark that matched.
func (d *download) rewind() error {
	d.sums.rewind()
	return d.cut()
}

// cut truncates the file to the data that has been added to d.sums.
func (d *download) cut() error {
	d.size = d.sums.size
	if d.passed != nil {
		d.s.arrive(d.passed, d.size)
	}

	if _, err := d.f.Seek(d.size, io.SeekStart); err != nil {
		return d.s.writeError(err)
	}
	if err := d.f.Truncate(d.size); err != nil {
		return d.s.writeError(err)
	}
	return nil
}

// checkSum compares sum with the sender's checksum. If the response didn't include one,
// because the sender was still computing it, checkSum gets it with a HEAD request.
func (d *download) checkSum(ctx context.Context, sum []byte) error {
	if d.senderSum == "" {
		head := func() error {
			return d.request(ctx, http.MethodHead, d.from, 0, func(context.Context, *http.Response, *time.Timer) error { return nil })
		}
		if err := d.retry(ctx, head); err != nil {
			return err
		}
	}

	if got := hex.EncodeToString(sum); got != d.senderSum {
		return fmt.Errorf("fetch blob from %s: %w: expected checksum %.8q, got %q", d.from, ErrCorrupt, d.senderSum, got)
	}
	return nil
}

// retry repeats a request to the sender until it succeeds, or the download has to give up.
func (d *download) retry(ctx context.Context, request func() error) error {
	tries := 0
	since := time.Now()
	for {
		before := d.size
		err := request()
		switch {
		case err == nil:
			return nil
		case ctx.Err() != nil:
			return context.Cause(ctx)
		case errors.As(err, new(refusal)), d.total == UnknownSize && d.route.Refusal != nil: // the caller tries other senders
			return err
		case errors.Is(err, ErrFull): // the sender is not the cause, and its URL would fill a short message
			return err
		case final(err):
			return fmt.Errorf("fetch blob from %s: %w", d.from, err)
		case d.size > before || errors.Is(err, errRoomMade):
			tries = 0
			since = time.Now()
		}

		tries++
		if tries >= fetchTries && (d.size < spanBytes || time.Since(since) >= fetchIdle) {
			return fmt.Errorf("fetch blob from %s: gave up at %d of %d bytes: %w", d.from, d.size, d.total, err)
		}

		select {
		case <-time.After(fetchPauses.Nth(tries)):
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	}
}

// request requests url from offset at, and passes a successful response to read. The request is
// cancelled when the timer idle fires.
func (d *download) request(ctx context.Context, method, url string, at int64, read func(ctx context.Context, resp *http.Response, idle *time.Timer) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := time.AfterFunc(fetchIdle, func() { cancel(fmt.Errorf("no data for %v", fetchIdle)) })
	defer idle.Stop()

	req, err := http.NewRequestWithContext(ctx, method, url, nil)
	if err != nil {
		return fmt.Errorf("%w: %w", errPermanent, err)
	}
	req.Header.Set("Accept-Encoding", "identity")
	if method == http.MethodGet && !strings.HasSuffix(url, marksPath) {
		d.s.links.Accept(req)
	}
	if strings.HasSuffix(url, checkedPath) {
		req.Header.Set(uncheckedHeader, "1")
	}
	if d.vouched != nil || strings.HasSuffix(url, marksPath) {
		req.Header.Set(vouchHeader, "1")
	}
	mayAskPeers := d.askPeers != nil && at == 0
	if mayAskPeers {
		req.Header.Set(PeersHeader, "1")
	}
	if at > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", at))
	}

	resp, err := d.client.Do(req)
	d.isAnswerVouched = err == nil && isVouched(resp)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	raw := resp.Body
	d.s.links.Unpack(resp, d.mostBytes())
	defer resp.Body.Close()

	switch {
	case resp.StatusCode == http.StatusOK && at == 0:
	case resp.StatusCode == http.StatusPartialContent && strings.HasPrefix(resp.Header.Get("Content-Range"), fmt.Sprintf("bytes %d-", at)):
	case resp.StatusCode == http.StatusMultipleChoices && mayAskPeers:
		return fmt.Errorf("%w: %w", errPermanent, errAskPeers)
	case resp.StatusCode == http.StatusOK && d.route.Refusal != nil: // such a sender may not support ranges
		if err := d.restart(); err != nil {
			return err
		}
	case d.route.Refusal != nil:
		return refusal{d.route.Refusal(resp)}
	case resp.StatusCode == http.StatusNotFound:
		return ErrNotFound
	case resp.StatusCode >= 500 || resp.StatusCode == http.StatusTooManyRequests:
		return fmt.Errorf("the answer was %s", resp.Status)
	default:
		return fmt.Errorf("%w: the answer was %s", errPermanent, resp.Status)
	}

	d.senderSum = resp.Header.Get(sumHeader)
	d.fromHolder = resp.Header.Get(hasHeader) == strconv.FormatInt(d.total, 10)
	if err := read(ctx, resp, idle); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}

	if !resp.Close {
		readToEnd(watchedBody{raw, idle})
	}
	return nil
}

// mostBytes returns the size of the blob, or a size that no blob has if it is unknown.
func (d *download) mostBytes() int64 {
	if d.total == UnknownSize {
		return tooLargeBytes
	}
	return d.total
}

// tooLargeBytes is larger than any blob.
const tooLargeBytes = 1 << 62

// receive makes one request for the missing data, and returns nil when the blob is complete.
func (d *download) receive(ctx context.Context, url string) (err error) {
	if d.size < d.total || d.total <= 0 {
		err = d.request(ctx, http.MethodGet, url, d.size, d.readBody)
	}

	switch {
	case errors.As(err, new(refusal)):
	case errors.Is(err, ErrTooLarge):
		return fmt.Errorf("%w: got more than %d bytes", ErrCorrupt, d.total)
	case errors.Is(err, squeeze.ErrInvalid):
		return fmt.Errorf("%w: %w", ErrCorrupt, err)
	case d.sums.bad.Load(), err == nil && d.size == d.total && !d.sums.check():
		return fmt.Errorf("%w: the data at byte %d has the wrong checksum or hash", ErrCorrupt, d.sums.good.size)
	case err == nil && d.size < d.total:
		return fmt.Errorf("%w: expected %d bytes, got %d", ErrCorrupt, d.total, d.size)
	}
	return err
}

// readBody appends the body of an answer.
func (d *download) readBody(ctx context.Context, resp *http.Response, idle *time.Timer) error {
	if d.total == UnknownSize {
		if resp.ContentLength < 0 {
			return fmt.Errorf("%w: the answer has no length", errPermanent)
		}

		d.total = resp.ContentLength
		if err := d.checkLimit(); err != nil {
			return refusal{err}
		}
	}
	if n := resp.ContentLength; n >= 0 && d.size+n != d.total {
		return fmt.Errorf("%w: expected %d bytes, got %d", ErrCorrupt, d.total, d.size+n)
	}

	if !d.isAnswerVouched {
		idle.Stop() // doubt may take long to hash the data so far
		if err := d.doubt(); err != nil {
			return err
		}
	}

	// A copied piece is hashed while the next one is received. A queue would be 5% faster, but use
	// twice the memory.
	queued := 0
	next := func() (func(), error) { return d.copyPiece(resp.Body, d.piece, d.total) }
	if move := moverOf(resp.Body); move != nil && d.sums.sha != nil {
		queued = maxQueuedMoves
		next = func() (func(), error) { return d.movePiece(move) }
	}

	return d.pump(ctx, d.total, queued, func() (func(), error) {
		idle.Reset(fetchIdle)
		defer idle.Stop()

		began := time.Now()
		before := d.size
		add, err := next()
		d.notePiece(d.size-before, time.Since(began))
		return add, err
	})
}

const (
	// downloadPieceBytes is the usual size of the pieces of a download. With pieces a quarter of
	// this size, a download takes up to a third longer.
	downloadPieceBytes = 1 << 20
	// maxQueuedMoves is how many pieces from movePiece may wait to be hashed. They use none of this
	// process's memory.
	maxQueuedMoves = 64
)

// movePiece has the kernel move the next piece of the body to the file. The returned function add
// reads the piece back from the page cache and adds it to d.sums. So the download can run far ahead
// of the hashing, which then never waits for data. If no hash is needed, copyPiece is faster.
func (d *download) movePiece(move mover) (add func(), err error) {
	at := d.size
	n, err := move(d.f, min(d.piece-at%d.piece, d.total-at))
	d.size += n

	switch {
	case errors.Is(err, squeeze.ErrInvalid):
	case d.size == d.total:
		err = io.EOF
	case err == io.EOF:
		err = io.ErrUnexpectedEOF
	case errno.DiskFull(err) && d.s.roomFor(d.total-d.size):
		err = errRoomMade
	case errno.DiskFull(err):
		err = d.s.writeError(err)
	}

	return func() {
		if err := d.sums.read(context.Background(), io.NewSectionReader(d.f, at, n)); err != nil {
			d.sums.bad.Store(true)
		}
	}, err
}
