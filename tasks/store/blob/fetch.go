package blob

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"os"
	"path"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/fallback"
)

// Fetch opens the blob with the given hash and size. If the store lacks the blob or its file is
// damaged, Fetch downloads it from the URL from, which another Store's ServeHTTP serves. Concurrent
// calls for the same hash share a download. If report is not nil, other nodes that are downloading
// the blob can supply it, and can get it from this node.
//
// A large blob that came straight from the URL has only been compared with checksums, not with its
// hash. If another caller fetches it from a different host, Fetch hashes it first, unless a trusted
// node has vouched for it. So a forged blob only reaches callers that fetch from the forger.
//
// Errors are ErrNotFound, ErrCorrupt (the data has the wrong hash or size), ErrFull, ErrClosed, the
// cause of ctx, and the error of the last connection. Fetch does not follow redirects.
func (s *Store) Fetch(ctx context.Context, client *http.Client, from, hash string, size int64, report Report) (*Held, error) {
	u, err := url.Parse(from)
	hasHost := err == nil && u.Host != ""
	if !hasHost || !tasks.IsHash(hash) || size < 0 {
		return nil, fmt.Errorf("blob %.64q of %d bytes from %.200q: invalid hash, size or URL", hash, size, from)
	}

	var damage error // set if the stored copy was damaged
	for {
		s.mu.Lock()
		if s.closed() {
			s.mu.Unlock()
			return nil, ErrClosed
		}

		// The store has the blob, and this caller may use it.
		e := s.blobs[hash]
		if e != nil && (e.verified || e.source == u.Host) {
			s.holdLocked(hash, e, 1)
			s.mu.Unlock()
			s.senders.note(u.Host, hash, e.size)
			s.noteKin(kinOf(ctx), hash)

			h, err := s.heldIntact(hash, e)
			if !errors.Is(err, ErrNotFound) {
				return h, err
			}
			if errors.Is(err, ErrDamaged) {
				damage = err
			}
			continue
		}

		// Otherwise this call waits for a download, verifies the blob, or downloads it.
		t := s.fetching[hash]
		inProgress := t != nil
		if !inProgress && e == nil {
			t = s.addTransferLocked(hash, size, &entry{holds: 1, cached: true, source: u.Host})
			s.fetched++
		}
		s.mu.Unlock()

		switch {
		case inProgress:
			select {
			case <-t.done:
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
			e, err := s.fetch(ctx, client, from, hash, t, report)
			s.endTransfer(hash)
			if errors.Is(err, errDeleted) {
				continue
			}
			if damage != nil && errors.Is(err, ErrNotFound) { // the damaged copy was the only one, as when a master uses its own worker
				return nil, damage
			}
			if err != nil {
				return nil, err
			}
			s.senders.note(u.Host, hash, size)
			s.noteKin(kinOf(ctx), hash)

			if h, err := s.held(hash, e); !errors.Is(err, ErrNotFound) {
				return h, err
			}
		}
	}
}

// heldIntact opens e like held, and also verifies its checksum, because it was stored some time
// ago. If it is damaged, heldIntact returns the error from noteDamage.
func (s *Store) heldIntact(hash string, e *entry) (*Held, error) {
	if err := s.reclaim(e); err != nil {
		s.Release(hash)
		return nil, err
	}

	h, err := s.held(hash, e)
	if err != nil {
		return nil, err
	}

	if err := s.checkSum(hash, e, h.File); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// held opens e, on which the caller has taken a hold, and wraps it in a Held. It returns
// ErrNotFound if the file is gone. Another copy of the blob may then have taken its place.
func (s *Store) held(hash string, e *entry) (*Held, error) {
	f, err := os.Open(e.path)
	if err == nil {
		return &Held{File: f, s: s, hash: hash, e: e, attempt: context.Background()}, nil
	}

	gone := errors.Is(err, fs.ErrNotExist)
	dropped := gone && s.drop(hash, e)
	if !dropped {
		s.Release(hash)
	}
	if gone {
		return nil, notFound(hash)
	}
	return nil, fmt.Errorf("blob: %w", err)
}

// fetch downloads the blob of t and holds it once.
func (s *Store) fetch(ctx context.Context, client *http.Client, from, hash string, t *transfer, report Report) (e *entry, err error) {
	d, err := s.beginDownload(client, from, hash, t.size)
	if err != nil {
		return nil, err
	}
	defer func() { d.end(err) }()

	s.mu.Lock()
	t.path = d.path
	s.mu.Unlock()

	if IsUnhashed(hash) {
		return d.fetchUnhashed(ctx, t)
	}

	if t.size > chunkBytes {
		if err := d.askMarks(ctx); err != nil {
			return nil, err
		}
	}

	// Do this before offering the file, so that even the first peer that asks can rely on
	// checksums.
	if d.isAnswerVouched && d.size == 0 && endWithHash(d.sums.want, hash) {
		d.relyOnChecksums(t)
	}

	var peers []string
	switch {
	case report == nil:
	case d.sums.want != nil:
		d.offer(t)
		peers = s.join(ctx, t, report)
	case t.size >= minSharedBytes && t.size <= chunkBytes:
		d.offer(t)
		d.askPeers = func() []string { return s.join(ctx, t, report) }
	}

	host := t.entry.source
	a := d.planFetch(ctx, host)
	if a != nil { // nobody vouches for the chunks of bases
		if err := d.doubt(); err != nil {
			a.close()
			return nil, err
		}
	}

	// The checksum is also enough if all data comes straight from the host that supplied the hash.
	isDirect := d.sums.want != nil && len(peers) == 0 && d.size == 0 && a == nil
	if isDirect {
		d.sums.sha = nil
	} else if d.vouched == nil {
		d.sums.compared = markBytes
	}
	d.sums.matched = func(size int64) { s.advance(t, size) }

	if err := d.complete(ctx, a, host, peers); err != nil {
		return nil, err
	}

	isHashed := d.sums.sha != nil
	if isHashed && d.sums.hash() != hash {
		return nil, fmt.Errorf("fetch blob from %s: %w: expected %s, got %s", from, ErrCorrupt, hash, d.sums.hash())
	}

	s.advance(t, t.size) // a blob without marks is checked only now
	t.entry.verified = isHashed
	if marks := d.sums.want; d.vouched != nil {
		t.entry.verified = true
		t.entry.isMovable = isDirect
		t.entry.marks = func() ([]byte, error) { return marks, nil }
	}
	return d.commit(hash, t.entry)
}

// complete gets the rest of the blob by following the assembly a. If a is nil or fails, it
// downloads the rest instead, and measures the speed of the link.
func (d *download) complete(ctx context.Context, a *assembly, host string, peers []string) error {
	if a != nil {
		complete, err := d.assemble(ctx, a, d.name, peers)
		if complete || err != nil {
			return err
		}
	}

	missing := d.total - d.size
	began := time.Now()
	if err := d.run(ctx, peers); err != nil {
		return err
	}

	if !d.fromHolder || !d.s.senders.isSlow(host) { // a fast peer must not hide a slow link to the sender
		d.s.senders.measure(host, missing, time.Since(began))
	}
	return nil
}

// Receive downloads a blob that another node has staged, holds it once, and returns its hash. It
// returns the same errors as Fetch.
func (s *Store) Receive(ctx context.Context, client *http.Client, from string, size int64) (hash string, err error) {
	d, err := s.beginDownload(client, from, path.Base(from), size)
	if err != nil {
		return "", err
	}
	defer func() {
		if d.end(err); err == nil {
			s.noteKin(kinOf(ctx), hash)
			s.lastResults.note(d.host(), kinOf(ctx), hash)
		}
	}()
	d.original = !isValue(ctx)
	if !needsHash(ctx) {
		d.sums.sha = nil
	}

	if d.size > 0 { // only resuming needs marks, for which the sender must read the whole file
		if err := d.askMarks(ctx); err != nil {
			return "", err
		}
	}

	a := d.planReceive(ctx)
	if a != nil && a.isStored && s.holdIntact(a.hash) {
		a.close()
		return a.hash, nil
	}

	complete := false
	if a != nil {
		complete, err = d.assemble(ctx, a, a.hash, nil)
	}
	if err == nil && !complete {
		err = d.receiveStaged(ctx)
	}
	if err != nil {
		return "", err
	}

	hash = d.sums.nameForStore()
	_, err = d.commit(hash, &entry{holds: 1, verified: true})
	return hash, err
}

// planReceive plans how to build a staged blob from the files of related stored blobs. It returns
// nil if the whole blob must be downloaded.
func (d *download) planReceive(ctx context.Context) *assembly {
	k := kinOf(ctx)
	if k == nil || d.total == 0 {
		return nil
	}
	if k.OnlyOnSlowLink && !d.s.senders.chunksPay(d.host(), d.total-d.size) {
		d.decline(fallback.BlobFastLink, nil)
		return nil
	}

	a, _ := d.planByListing(ctx, d.s.lastResults.addTo(d.host(), k))
	return a
}

// receiveStaged downloads the rest of a staged blob, and verifies its checksum. If ctx has a Kin,
// it also measures the link's speed for later downloads.
func (d *download) receiveStaged(ctx context.Context) error {
	missing := d.total - d.size
	began := time.Now()
	if err := d.run(ctx, nil); err != nil {
		return err
	}

	if kinOf(ctx) != nil && missing >= BulkBytes { // smaller blobs share the link, which distorts the speed
		d.s.senders.measure(d.host(), missing, time.Since(began))
	}
	return d.checkSum(ctx)
}

// host returns the host in the sender's URL.
func (d *download) host() string {
	u, err := url.Parse(d.from)
	if err != nil {
		return ""
	}
	return u.Host
}
