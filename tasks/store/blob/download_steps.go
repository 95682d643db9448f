package blob

import (
	"context"
	"errors"
	"fmt"
	"io"
	"syscall"
	"time"

	"github.com/scagent/scagent/tasks/observe/fallback"
)

// download is the one way in which a blob comes from another node. It stores the blob with the holds
// and flags of e. t is the transfer that others may wait for or read from, or nil.
func (s *Store) download(ctx context.Context, r *Request, e *entry, t *transfer) (name string, _ *entry, err error) {
	d, err := s.beginDownload(r)
	if err != nil {
		return "", nil, err
	}
	defer func() { d.end(err) }()

	d.original = !e.cached && !r.IsValue
	if err := d.learnSize(ctx, t != nil); err != nil {
		return "", nil, err
	}

	peers, err := d.prepare(ctx, t)
	if err != nil {
		return "", nil, err
	}

	a := d.plan(ctx)
	switch {
	case a == nil && r.OnlyIfSimilar:
		d.noteWhole()
		return "", nil, notFound(r.Name)
	case a != nil && d.holdEqual(ctx, a.sameAs):
		a.close()
		return a.sameAs, nil, nil
	case a != nil: // nobody vouches for the data of bases
		if err := d.doubt(); err != nil {
			a.close()
			return "", nil, err
		}
	}

	// The checksum is also enough for the cache if all data comes straight from the host that supplied the hash.
	isDirect := t != nil && d.sums.want != nil && len(peers) == 0 && d.size == 0 && a == nil
	if isDirect || r.SkipsHash || !d.isNamedByHash() && !r.IsStaged {
		d.sums.sha = nil
	} else if d.vouched == nil && d.isNamedByHash() {
		d.sums.compared = markBytes
	}

	if err := d.complete(ctx, a, peers); err != nil {
		return "", nil, err
	}

	e.verified = d.sums.sha != nil || !d.isNamedByHash()
	if marks := d.sums.want; d.vouched != nil {
		e.verified = true
		e.isMovable = isDirect
		e.marks = func() ([]byte, error) { return marks, nil }
	}
	if t != nil {
		s.advance(t, d.size) // a blob without marks is checked only now
	}

	if name = r.Name; r.IsStaged {
		name = d.sums.nameForStore()
	}
	e, err = d.commit(name, e)
	return name, e, err
}

// holdEqual holds the stored blob with the given hash, if it has the checksum of the sender's blob.
// It reports whether it did.
func (d *download) holdEqual(ctx context.Context, hash string) bool {
	if hash == "" || !d.s.holdStored(ctx, hash, false) {
		return false
	}

	marks, err := d.s.marksOfStored(hash)
	if err == nil {
		err = d.checkSum(ctx, wholeSum(marks))
	}
	if err != nil {
		d.s.Release(hash)
	}
	return err == nil
}

func (d *download) isNamedByHash() bool { return !d.IsStaged && !IsUnhashed(d.Name) }

// learnSize requests the outline of a blob of unknown size, if any step before its download needs the
// size. Otherwise the size comes with the data.
func (d *download) learnSize(ctx context.Context, isShared bool) error {
	if d.total != UnknownSize || d.size == 0 && !isShared && !d.mayUseBases() {
		return nil
	}

	err := d.askOutline(ctx)
	if err == nil {
		return d.checkLimit()
	}
	if !errors.Is(err, errPermanent) && !isShared {
		return err
	}

	d.decline(fallback.BlobNotDescribed, err)
	return d.restart() // the request for the whole blob gets a clearer error
}

// checkLimit returns ErrTooLarge if the rest of the blob exceeds the request's limit.
func (d *download) checkLimit() error {
	if d.Limit > 0 && d.total-d.size > d.Limit {
		return fmt.Errorf("%w: more than %d bytes", ErrTooLarge, d.Limit)
	}
	return nil
}

// prepare requests the blob's marks if they are needed, and offers its file to other nodes. It
// returns the peers that can supply it.
func (d *download) prepare(ctx context.Context, t *transfer) (peers []string, _ error) {
	if t == nil && d.Size != UnknownSize && !d.IsStaged {
		if err := d.s.ensureRoom(d.total - d.size); err != nil {
			return nil, err
		}
	}

	// For the marks of a staged blob, its sender must read the whole file.
	isUnhashed := !d.IsStaged && !d.isNamedByHash()
	if isUnhashed || d.IsStaged && d.size > 0 || t != nil && d.total > spanBytes {
		if err := d.askMarks(ctx); err != nil {
			return nil, err
		}
	}
	if isUnhashed && d.sums.want == nil {
		return nil, notFound(d.Name)
	}
	if t == nil {
		return nil, nil
	}

	d.s.mu.Lock()
	t.path = d.path
	t.size = d.total
	d.s.mu.Unlock()
	d.sums.matched = func(size int64) { d.s.advance(t, size) }

	// Do this before offering the file, so that even the first peer that asks can rely on checksums.
	if d.isAnswerVouched && d.size == 0 && endWithHash(d.sums.want, d.Name) {
		d.relyOnChecksums(t)
	}

	switch report := d.route.Report; {
	case report == nil || isUnhashed:
	case d.sums.want != nil:
		d.offer(t)
		peers = d.s.join(ctx, t, report)
	case d.total >= minSharedBytes && d.total <= spanBytes:
		d.offer(t)
		d.askPeers = func() []string { return d.s.join(ctx, t, report) }
	}
	return peers, nil
}

// ensureRoom makes sure that the disk has n free bytes, freeing space if necessary, or returns
// ErrFull. This avoids starting a download that would fill the disk.
func (s *Store) ensureRoom(n int64) error {
	for s.freeBytes(s.dir) < n {
		if made := s.roomFor(n); !made {
			return s.writeError(syscall.ENOSPC)
		}
	}
	return nil
}

// complete gets the rest of the blob by following a, which may be nil, and verifies it. If that
// fails, it downloads the rest without bases.
func (d *download) complete(ctx context.Context, a *assembly, peers []string) error {
	if a != nil {
		if isComplete, err := d.assemble(ctx, a, peers); isComplete || err != nil {
			return err
		}
	}

	isUnchecked := d.size > 0 && d.sums.want == nil // only the final comparison covers the data in the file
	err := d.receiveWhole(ctx, peers)
	if isUnchecked && errors.Is(err, ErrCorrupt) {
		if err = d.restart(); err == nil {
			err = d.receiveWhole(ctx, nil)
		}
	}
	return err
}

// receiveWhole downloads the rest of the blob from the peers, and then from the sender. It verifies
// the blob, and measures the speed of the link.
func (d *download) receiveWhole(ctx context.Context, peers []string) error {
	if err := d.resume(ctx); err != nil {
		return err
	}

	before := d.size
	began := time.Now()
	err := d.receiveFromAny(ctx, peers, d.receiveRest)
	d.noteWhole()
	if err != nil {
		return err
	}

	// Small results share the link, and a fast peer must not hide a slow link to the sender.
	isDistorted := d.isMember || d.IsStaged && d.total < BulkBytes || d.fromHolder && d.s.senders.isSlow(d.host)
	if !isDistorted {
		d.s.senders.measure(d.host, d.size-before, time.Since(began))
	}
	return d.compareWithSender(ctx)
}

// compareWithSender compares the complete blob with its hash, or a staged one with its checksum.
func (d *download) compareWithSender(ctx context.Context) error {
	if d.IsStaged {
		return d.checkSum(ctx, wholeSum(d.sums.mark()))
	}
	if d.sums.sha != nil && !d.sums.isNamed(d.Name) {
		return fmt.Errorf("fetch blob from %s: %w: expected %s, got %s", d.from, ErrCorrupt, d.Name, d.sums.hash())
	}
	return nil
}

// resume adds the data that is already in the file to d.sums, which must be empty. If the sender's
// marks are known, it keeps only the data that matches them.
func (d *download) resume(ctx context.Context) error {
	d.sums.good = d.sums.clone()
	if d.size == 0 {
		return nil
	}

	if err := d.sums.read(ctx, io.NewSectionReader(d.f, 0, min(d.size, d.total))); err != nil {
		return err
	}
	if d.sums.want == nil {
		d.sums.good = d.sums.clone()
	}
	return d.rewind()
}

// restart empties the file.
func (d *download) restart() error {
	d.sums = d.sums.empty()
	d.sums.good = d.sums.clone()
	return d.cut()
}
