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
	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// Origin is a node that serves blobs to Pull.
type Origin struct {
	Transport http.RoundTripper
	Header    http.Header // is sent with each request
	Host      string
	Path      string // the URL path before the hash; ServeChunks should answer the paths below a blob
	// Refusal converts an unsuccessful response into an error.
	Refusal func(*http.Response) error
}

// RoundTrip implements http.RoundTripper.
func (o *Origin) RoundTrip(req *http.Request) (*http.Response, error) {
	req = req.Clone(req.Context())
	maps.Copy(req.Header, o.Header)
	return o.Transport.RoundTrip(req)
}

// Pull downloads a blob from another node and stores it as Put does. The caller need not know its
// size, but Pull writes at most limit bytes. Over a slow link, it reuses chunks from the bases kept
// by KeepBases. It resumes a broken transfer, even one from an earlier call.
//
// It returns Put's errors, errors from from.Refusal, ErrCorrupt, or the error of the last
// connection.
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

// pull is the state of a call to Pull. The blob's total size is known only once the sender has
// described the blob.
type pull struct {
	*download
	origin *Origin
	limit  int64 // the maximum size of the blob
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

	// Try to resume the broken transfer. If that fails too, the first
	// error is returned.
	complete, again := p.runByChunks(ctx, p.retry)
	if complete {
		return nil
	}
	return cmp.Or(again, err)
}

// runByListing tries to build the blob from the files of related stored blobs. If it returns false
// without an error, the caller must get the blob in another way.
func (p *pull) runByListing(ctx context.Context, k *Kin) (complete bool, err error) {
	a, _ := p.planByListing(ctx, k)
	if a == nil {
		return false, nil
	}
	if p.total > p.limit { // the full download will fail with the sender's clearer message
		a.close()
		return false, nil
	}
	return p.assemble(ctx, a, p.name, nil)
}

// once calls request a single time. It has the same signature as download.retry.
func (p *pull) once(_ context.Context, request func() error) error { return request() }

// runByChunks completes the blob from the data already in the file, from bases and from downloaded
// ranges. If it returns false without an error, the caller must download the whole blob. The first
// request is made through try, which decides whether to retry it.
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
	case o == nil: // the blob is small, and the response contained its data
		return true, nil
	case o.Size > p.limit: // the full download will fail with the sender's clearer message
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

// planByOutline plans how to build the blob with outline o from bases, or returns nil if they don't
// help. For a tree it first tries a listing, because any base may contain some of its files.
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

	// There is no time limit for the response headers, because the sender may hash the blob first.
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

// tooLargeBytes is larger than any blob, and stands for no limit. Pull applies its own limit to the
// uncompressed bytes as they are written.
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
