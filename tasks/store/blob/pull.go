package blob

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/chunk"
)

// Origin is a node that serves blobs to Pull.
type Origin struct {
	Transport http.RoundTripper
	Header    http.Header // is sent with each request
	Host      string
	Path      string // the hash follows; ServeChunks should answer the paths below that
	// Refusal returns the error for an answer that is no success.
	Refusal func(*http.Response) error
}

// RoundTrip implements http.RoundTripper.
func (o *Origin) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	maps.Copy(req.Header, o.Header)
	return o.Transport.RoundTrip(req)
}

// Pull is Put for a blob of another node, whose size the caller need not know. It writes at most limit bytes. Over a
// slow link it takes chunks from the bases of KeepBases. It continues a broken transfer, also one of an earlier call.
//
// Errors are those of Put and of from.Refusal, ErrCorrupt, and the error of the last connection.
func (s *Store) Pull(ctx context.Context, from *Origin, hash string, limit int64) (err error) {
	if !tasks.IsHash(hash) {
		return notFound(hash)
	}

	if restored := s.restoreKept(ctx, hash); restored {
		s.noteKin(kinOf(ctx), hash)
		return nil
	}

	d, err := s.beginDownload(&http.Client{Transport: from}, "http://"+from.Host+from.Path+hash, hash, 0)
	if err != nil {
		return err
	}

	p := &pull{download: d, origin: from, limit: limit + d.size}
	err = p.run(ctx)
	if errors.Is(err, ErrTooLarge) {
		d.discard()
		return fmt.Errorf("%w: more than %d bytes", ErrTooLarge, limit)
	}
	defer func() { d.end(err) }()

	if err != nil {
		return err
	}
	if got := d.sums.hash(); got != hash {
		return fmt.Errorf("fetch blob from %s: %w: expected %s, got %s", d.from, ErrCorrupt, hash, got)
	}

	e, err := d.commit(hash, &entry{verified: true, puts: 1})
	if err != nil {
		return err
	}

	if s.senders.isSlow(from.Host) && e.size >= chunk.MinBytes {
		s.kept.add(Member{Hash: hash}, e)
	}
	s.noteKin(kinOf(ctx), hash)
	return nil
}

// pull is the download of Pull. Its total is known only after an outline.
type pull struct {
	*download
	origin *Origin
	limit  int64 // of the size of the blob
}

// run completes the blob.
func (p *pull) run(ctx context.Context) error {
	if k := kinOf(ctx); k != nil && p.size == 0 {
		if complete, err := p.runByListing(ctx, k); complete || err != nil {
			return err
		}
	}

	mayHaveBases := p.s.HasBases() && p.s.senders.chunksPay(p.origin.Host, measuredBytes) // the size is unknown
	if p.size > 0 || mayHaveBases {
		complete, err := p.runByChunks(ctx, p.once)
		if complete || err != nil {
			return err
		}
	}

	if p.s.HasBases() {
		p.decline(fallback.BlobFastLink, nil)
	} else {
		p.decline(fallback.BlobNoBase, nil)
	}

	broken, err := p.receiveWhole(ctx)
	if p.size > 0 {
		p.noteWhole(p.size)
	}
	if !broken || p.size < chunk.MinBytes {
		return err
	}

	// An older sender cannot continue. Then the first error counts.
	complete, again := p.runByChunks(ctx, p.retry)
	if complete {
		return nil
	}
	return cmp.Or(again, err)
}

// runByListing is runByChunks for a blob with relatives.
func (p *pull) runByListing(ctx context.Context, k *Kin) (complete bool, err error) {
	a, _ := p.planByListing(ctx, k)
	if a == nil {
		return false, nil
	}
	if p.total > p.limit { // the sender has the better message
		a.close()
		return false, nil
	}
	return p.assemble(ctx, a, p.name, nil)
}

// once is download.retry with one try.
func (p *pull) once(_ context.Context, request func() error) error { return request() }

// runByChunks completes the blob from the data that the file has, from bases and from ranges. If it returns false
// without an error, the blob must travel whole. try makes the first request.
func (p *pull) runByChunks(ctx context.Context, try func(context.Context, func() error) error) (complete bool, err error) {
	host := p.origin.Host
	small := func(data io.Reader, size int64) error { return p.replace(ctx, data, size) }

	var o *chunk.Outline
	err = try(ctx, func() (err error) {
		o, err = p.askOutline(ctx, host, small)
		return err
	})
	switch {
	case errors.Is(err, errPermanent):
		p.decline(fallback.BlobNotDescribed, err)
		return false, nil
	case err != nil:
		return false, err
	case o == nil: // the answer had the data
		return true, nil
	case o.Size > p.limit: // the sender has the better message
		return false, nil
	}
	p.total = o.Size

	var a *assembly
	if p.s.senders.chunksPay(host, p.total-p.size) {
		a = p.planByOutline(ctx, o)
	}
	if a == nil && p.size == 0 {
		return false, nil
	}
	if a == nil {
		a = &assembly{plan: chunk.WholePlan(p.total), close: func() {}}
	}
	return p.assemble(ctx, a, p.name, nil)
}

// planByOutline returns the assembly for a blob, or nil. A tree may have files of any base.
func (p *pull) planByOutline(ctx context.Context, o *chunk.Outline) *assembly {
	if o.IsTree && kinOf(ctx) == nil {
		if a, err := p.planByListing(ctx, &Kin{}); err == nil {
			return a
		}
	}
	return p.plan(ctx, o, p.s.candidates(p.origin.Host, p.total))
}

// receiveWhole makes one request for the whole blob. It reports whether the body broke off.
func (p *pull) receiveWhole(ctx context.Context) (broken bool, err error) {
	request, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	req, err := http.NewRequestWithContext(request, http.MethodGet, p.from, nil)
	if err != nil {
		return false, err
	}
	p.s.links.Accept(req)

	// There is no time limit for the head, because the sender may hash the blob first.
	resp, err := p.origin.RoundTrip(req)
	if err != nil {
		return false, err
	}
	p.s.links.Unpack(resp, tooLargeBytes)
	defer resp.Body.Close()

	if resp.StatusCode != http.StatusOK {
		return false, p.origin.Refusal(resp)
	}

	began := time.Now()
	idle := idleTimer(cancel)
	defer idle.Stop()
	body := &failureNote{r: watchedBody{resp.Body, idle}}

	if err := p.replace(ctx, body, resp.ContentLength); err != nil {
		return ctx.Err() == nil && errors.Is(err, body.err), err
	}
	p.s.senders.measure(p.origin.Host, p.size, time.Since(began))
	return false, nil
}

// tooLargeBytes is above the size of any blob. The limit of Pull applies to the plain bytes, as they are written.
const tooLargeBytes = 1 << 62

// replace writes the whole blob over the data that the file has. size is -1 if it is unknown.
func (p *pull) replace(ctx context.Context, data io.Reader, size int64) error {
	p.sums = newSums(true)
	p.sums.good = p.sums.clone()
	if err := p.rewind(); err != nil {
		return err
	}

	p.source = newPutReader(WithSize(ctx, size), data)
	defer func() { p.source = nil }()
	return p.copy(ctx, p.source, p.limit)
}
