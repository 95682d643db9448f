package blob

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/internal/chunk"
	"github.com/scagent/scagent/tasks/store/listing"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

// assembly is a plan for building a blob from bases (similar blobs that are already stored) and
// from downloaded ranges.
type assembly struct {
	plan   chunk.Plan
	close  func()         // closes the bases
	sameAs string         // the hash of a base that has the same chunks as a staged blob, or empty
	index  *listing.Index // of the blob, so that its next version needn't read it
}

// isWorthwhile reports whether the bases supply enough of a blob of the given size. A tree's entry
// headers count, because they came with the listing.
func (a *assembly) isWorthwhile(size int64) bool {
	_, missing := a.plan.Missing()
	return missing < size && size-missing >= size/minSavedShare
}

// assemble completes the blob according to a's plan, verifies it, and closes the bases. It
// resumes after the data that is already in the file. Parts that the bases lack are requested from
// the peers first, and then from the sender.
//
// If it returns false without an error, the caller must download the whole blob.
func (d *download) assemble(ctx context.Context, a *assembly, peers []string) (complete bool, err error) {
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
	if err == nil {
		err = d.compareWithSender(ctx)
	}
	if err != nil && !final(err) {
		return false, err
	}

	// Fall back to a full download. A base may be damaged, two different chunks may have the same sum,
	// or a full disk may have free space once the bases are closed.
	if err != nil {
		d.obstacle = &obstacle{fallback.BlobAssemblyFailed, err}
		if d.sums.want == nil {
			return false, d.restart()
		}
		d.sums = d.sums.empty()
		return false, nil
	}

	d.sums.check() // reports the progress
	hash := nameLike(d.Name, d.sums.hash())
	a.index.SetSum(sumOfHash(d.sums.hash()))
	d.s.indexes.of(indexKey{hash, d.isMember && a.index.Len() > 1}, func() *listing.Index { return a.index })
	return true, nil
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

	d.senderSum = resp.Header.Get(sumHeader)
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
