package blob

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
)

// This file lets a download skip hashing. A node vouches for data that it knows to match its hash,
// and for data that it is receiving from a node that vouches for it. The receiver believes this
// only on a connection that Bulk.Trusts accepts, and then compares only the checksums. A checksum
// is easy to forge, so a single byte from any other source makes the receiver hash the whole blob.

// vouchHeader in a request asks the node to vouch for its answer. In the answer, it says that the node does.
const vouchHeader = "Scagent-Vouch"

var errNoLongerVouched = errors.New("the data now comes from a source that is not trusted")

// isVouched reports whether a trusted node vouches for an answer. It must be called before the body is wrapped.
func isVouched(resp *http.Response) bool {
	body, isBulk := resp.Body.(*bulkBody)
	return isBulk && body.isTrusted && resp.Header.Get(vouchHeader) != ""
}

// endWithHash reports whether the last of the marks has the given hash.
func endWithHash(marks []byte, hash string) bool {
	sum := sumOfHash(hash)
	return len(marks) >= markBytes && bytes.Equal(marks[len(marks)-sha256.Size:], sum[:])
}

// vouchesLocked reports whether the store vouches for a complete blob.
func (e *entry) vouchesLocked() bool { return e.verified && !e.staged && !e.wasLinked }

// vouchesFor reports whether the store vouches for all data that t's file has ever contained.
func (s *Store) vouchesFor(t *transfer) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return t.isVouched && !t.entry.wasLinked
}

// relyOnChecksums turns the hash off for the download of t, until doubt is called. The file must be empty.
func (d *download) relyOnChecksums(t *transfer) {
	d.vouched = t
	d.sums.sha = nil

	d.s.mu.Lock()
	defer d.s.mu.Unlock()
	t.isVouched = true
}

// doubt undoes relyOnChecksums, and hashes the data that has arrived so far. It must be called before the file gets data
// for which nobody vouches.
func (d *download) doubt() error {
	if d.vouched == nil {
		return nil
	}

	d.s.mu.Lock()
	d.vouched.isVouched = false
	d.s.mu.Unlock()
	d.vouched = nil

	d.sums = d.sums.empty()
	d.sums.compared = markBytes
	d.sums.good = d.sums.clone()
	if err := d.sums.read(d.s.ctx, io.NewSectionReader(d.f, 0, d.size)); err != nil {
		return fmt.Errorf("%w: hash the data so far: %w", errPermanent, err)
	}
	return nil
}

// vouchedFile reads a transfer's file for a response in which the store vouches for the data. Read
// fails once the store no longer vouches for it.
type vouchedFile struct {
	s *Store
	t *transfer
	f *os.File
}

// Read checks that the store still vouches after reading rather than before, because a download may
// replace the end of its file.
func (v vouchedFile) Read(p []byte) (int, error) {
	n, err := v.f.Read(p)
	if !v.s.vouchesFor(v.t) {
		return 0, errNoLongerVouched
	}
	return n, err
}
