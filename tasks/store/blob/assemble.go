package blob

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

// A download uses bases only if they supply at least 1/minSavedShare of the blob, because even
// unrelated trees have a few bytes in common.
const minSavedShare = 32

// assembly is a plan for building a blob from bases (similar blobs that are already stored) and
// from downloaded ranges.
type assembly struct {
	plan  chunk.Plan
	close func() // closes the bases

	// These fields are set only if the plan was made from a listing.
	hash     string // the blob's hash, as computed by the sender
	isStored bool   // one of the bases has that hash
	done     func() // called if the assembled blob matches its hash; may be nil
}

// planFetch plans how Fetch can build the blob from stored blobs, so that only the differences are
// downloaded from host. It returns nil if the whole blob should be downloaded.
func (d *download) planFetch(ctx context.Context, host string) *assembly {
	if k := kinOf(ctx); k != nil {
		if a, err := d.planByListing(ctx, k); err == nil && len(d.s.relatives(k)) > 0 {
			return a
		}
	}

	if !d.s.senders.chunksPay(host, d.total-d.size) {
		d.decline(fallback.BlobFastLink, nil)
		return nil
	}
	candidates := d.s.candidates(host, d.total)
	if len(candidates) == 0 {
		d.decline(fallback.BlobNoBase, nil)
		return nil
	}

	o, err := d.askOutline(ctx, host, func(io.Reader, int64) error { return ErrCorrupt })
	if err != nil || o.Size != d.total {
		d.decline(fallback.BlobNotDescribed, err)
		return nil // the full download reports the error
	}
	return d.plan(ctx, o, candidates)
}

// askOutline requests the blob's outline (see chunk.Outline) from the sender. If the blob is
// smaller than chunk.MinBytes, the sender returns its data instead. askOutline then passes the data
// to small and returns a nil outline.
func (d *download) askOutline(ctx context.Context, host string, small func(data io.Reader, size int64) error) (o *chunk.Outline, err error) {
	began := time.Now()
	err = d.exchange(ctx, d.from, outlinePath, nil, 2*chunk.MinBytes, func(body io.Reader) error {
		d.s.senders.noteRoundTrip(host, time.Since(began))

		r := bufio.NewReader(body)
		size, err := chunk.ReadSize(r)
		if err != nil {
			return err
		}
		if size < chunk.MinBytes {
			return small(r, size)
		}

		o, err = chunk.ReadOutline(r, size)
		return err
	})
	return o, err
}

// plan compares the blob's chunks with the chunks of the candidates that resemble it, and returns a
// plan that reuses the common ones. It returns nil if there are too few, or if an error occurs.
func (d *download) plan(ctx context.Context, o *chunk.Outline, candidates []sentBlob) *assembly {
	if len(candidates) == 0 {
		d.decline(fallback.BlobNoBase, nil)
		return nil
	}

	bases := d.s.chooseBases(ctx, o, candidates)
	if len(bases) == 0 {
		d.decline(fallback.BlobLittleInCommon, nil)
		return nil
	}

	// Split the bases into chunks while the sender does the same with the blob.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	cut := make([]chunk.Base, len(bases))
	var cutting sync.WaitGroup
	cutting.Go(func() {
		for i, b := range bases {
			chunks, _ := chunk.Cut(ctx, b.SectionReader, chunk.GrainFor(o.Size)) // an unreadable base has no chunks
			cut[i] = chunk.Base{Data: b.file, Chunks: chunks}
		}
	})

	var list []chunk.Chunk
	err := d.exchange(ctx, d.from, chunksPath, nil, 0, func(body io.Reader) (err error) {
		list, err = chunk.ReadList(body, o.Size)
		return err
	})
	if err != nil {
		d.decline(fallback.BlobNotDescribed, err)
		cancel()
	}
	cutting.Wait()

	plan := chunk.NewPlan(list, cut)
	if _, missing := plan.Missing(); err != nil || o.Size-missing < o.Size/minSavedShare {
		d.decline(fallback.BlobLittleInCommon, nil)
		closeBases(bases)
		return nil
	}
	return &assembly{plan: plan, close: func() { closeBases(bases) }}
}

// assemble completes the blob according to a's plan, verifies its hash, and closes the bases. It
// resumes after the data that is already in the file. Parts that the bases lack are requested from
// the peers first, and then from the sender.
//
// If it returns false without an error, d.sums has been reset and the caller must download the
// whole blob.
func (d *download) assemble(ctx context.Context, a *assembly, hash string, peers []string) (complete bool, err error) {
	defer a.close()

	if err := d.resume(ctx); err != nil {
		return false, err
	}

	if _, missing := a.plan.From(d.size).Missing(); missing < minSharedBytes {
		peers = nil
		d.askPeers = nil
	}

	err = d.receiveFromAny(ctx, peers, func(ctx context.Context, source string) error {
		return d.receiveMissing(ctx, source, a.plan.From(d.size))
	})
	if err != nil && !final(err) {
		return false, err
	}

	// Fall back to a full download. A base may be damaged, two different chunks may have the same
	// sum, or a full disk may have free space once the bases are closed.
	if err != nil || d.sums.hash() != hash {
		d.obstacle = &obstacle{fallback.BlobAssemblyFailed, cmp.Or(err, ErrCorrupt)}
		d.sums = d.sums.empty()
		return false, nil
	}

	d.sums.check() // reports the progress
	if a.done != nil {
		a.done()
	}
	return true, nil
}

// resume adds the data that is already in the file to d.sums. If the sender's marks are known, it
// keeps only the data that matches them.
func (d *download) resume(ctx context.Context) error {
	d.sums = d.sums.empty()
	d.sums.good = d.sums.clone()
	if err := d.sums.read(ctx, io.NewSectionReader(d.f, 0, min(d.size, d.total))); err != nil {
		return err
	}

	if d.sums.want == nil {
		d.sums.good = d.sums.clone()
	}
	return d.rewind()
}

// empty returns new sums that have seen no data, compare with the same marks as s, and compute the
// hash.
func (s *sums) empty() *sums {
	e := newSums(true)
	e.want = s.want
	e.compared = s.compared
	e.matched = s.matched
	return e
}

// receiveMissing appends the plan's pieces to the file. It downloads the pieces that the bases lack
// from source, in at most one request.
func (d *download) receiveMissing(ctx context.Context, source string, plan chunk.Plan) error {
	write := func(missing io.Reader) error {
		body := &failureNote{r: missing}
		err := d.copyAndPassOn(ctx, plan.Reader(body))

		switch {
		case d.sums.bad.Load() || errors.Is(err, squeeze.ErrInvalid):
			return ErrCorrupt
		case err != nil && body.err == nil: // the fault is on this node, so another connection would not help
			return fmt.Errorf("%w: %w", errPermanent, err)
		}
		return err
	}

	ranges, size := plan.Missing()
	if size == 0 {
		return write(nil)
	}
	return d.exchange(ctx, source, rangesPath, chunk.EncodeRanges(ranges), size, write)
}

// copyAndPassOn appends the rest of the blob from r to the file. If other nodes may be reading the
// file, it uses the smallest piece size, because the speed of reading bases says nothing about the
// speed of the link.
func (d *download) copyAndPassOn(ctx context.Context, r io.Reader) error {
	if d.passed == nil {
		return d.copy(ctx, r, d.total)
	}

	return d.pump(ctx, d.total, maxQueuedPieces, func() (func(), error) {
		add, err := d.copyPiece(r, minPassedPieceBytes, d.total)
		d.s.arrive(d.passed, d.size)
		return add, err
	})
}

// failureNote wraps a reader and remembers the error of its last Read.
type failureNote struct {
	r   io.Reader
	err error
}

func (f *failureNote) Read(p []byte) (n int, err error) {
	n, f.err = f.r.Read(p)
	return n, f.err
}

// exchange makes one request of a chunked transfer, and passes the body of a successful response to
// read. source is the blob's URL at the sender or at a peer, and ending is appended to it. If
// packed is above 0, the response may be compressed, and may expand to at most that many bytes.
func (d *download) exchange(ctx context.Context, source, ending string, body []byte, packed int64, read func(io.Reader) error) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	idle := idleTimer(cancel)
	defer idle.Stop()

	req, err := http.NewRequestWithContext(ctx, chunkMethods[ending], source+ending, bytes.NewReader(body))
	if err != nil {
		return fmt.Errorf("%w: %w", errPermanent, err)
	}
	req.Header.Set("Accept-Encoding", "identity")
	if source != d.from {
		req.Header.Set(uncheckedHeader, "1")
	}
	if packed > 0 {
		d.s.links.Accept(req)
	}
	mayAskPeers := d.askPeers != nil && ending == rangesPath
	if mayAskPeers {
		req.Header.Set(PeersHeader, "1")
	}

	resp, err := d.client.Do(req)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	raw := resp.Body
	d.s.links.Unpack(resp, packed)
	defer resp.Body.Close()

	if resp.StatusCode == http.StatusMultipleChoices && mayAskPeers {
		return fmt.Errorf("%w: %w", errPermanent, errAskPeers)
	}
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("%w: the answer was %s", errPermanent, resp.Status)
	}
	if err := read(watchedBody{resp.Body, idle}); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}

	readToEnd(watchedBody{raw, idle})
	return nil
}

// readToEnd reads the end of a body whose data has been read. Otherwise the client would close the
// connection, and the next request would need a new handshake.
func readToEnd(body io.Reader) {
	const maxTrailerBytes = 64
	io.CopyN(io.Discard, body, maxTrailerBytes)
}

// idleTimer returns a timer that ends a request after fetchIdle.
func idleTimer(cancel context.CancelCauseFunc) *time.Timer {
	return time.AfterFunc(fetchIdle, func() { cancel(fmt.Errorf("no data for %v", fetchIdle)) })
}

// watchedBody runs an idleTimer during each Read, so that a stalled request is cancelled.
type watchedBody struct {
	body io.Reader
	idle *time.Timer
}

func (b watchedBody) Read(p []byte) (int, error) {
	b.idle.Reset(fetchIdle)
	defer b.idle.Stop()
	return b.body.Read(p)
}
