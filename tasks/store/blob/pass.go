package blob

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/scagent/scagent/tasks/store/internal/chunk"
)

// ReportInterval is the time between two calls of a Report.
const ReportInterval = time.Second

const (
	// uncheckedHeader asks a peer to send all the data that it has, including data that it has not
	// yet compared with a mark.
	uncheckedHeader = "Scagent-Unchecked"
	// hasHeader says how many bytes of the blob a peer can send at once.
	hasHeader = "Scagent-Has"
)

// A Report tells the sender of a blob how many bytes this node still lacks. It returns the blob's
// URLs on peers, the best first. Peers are nodes that have the blob or began to download it
// earlier. A worker's peers are in its /24 network, or else in its /16 (for IPv6, /64 and /48).
//
// Fetch calls the Report before the download, every ReportInterval during it, and at its end. For a
// blob of up to 4 MiB, it does so only if the sender asks for that (see PeersHeader).
type Report func(ctx context.Context, left int64) (peers []string)

// transfer is a download in progress, or a copy for the cache. Store.mu guards its fields.
type transfer struct {
	size             int64         // constant once other nodes may read the file
	entry            *entry        // constant; becomes the entry of the blob; nil for a tree
	done             chan struct{} // constant; closed at the end
	arrivedInMembers func() int64  // set only for a tree, before it is reported
	isCopy           bool          // it is the copy for the cache
	path             string        // the path of the download's incomplete file
	name             string        // that file's name; empty unless other nodes may read it
	checked          int64         // bytes that have matched their marks
	arrived          int64         // bytes in the file
	grown            chan struct{} // closed and replaced when checked or arrived changes

	isVouched bool // this node or a trusted one vouches for all data that the file has ever contained
}

func (s *Store) addTransferLocked(hash string, size int64, e *entry) *transfer {
	s.fetching[hash] = &transfer{
		size:  size,
		entry: e,
		done:  make(chan struct{}),
		grown: make(chan struct{}),
	}
	return s.fetching[hash]
}

func (s *Store) endTransfer(hash string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.fetching[hash].done)
	delete(s.fetching, hash)
}

// advance records that the first checked bytes of t have matched their marks, and wakes the waiting
// readers.
func (s *Store) advance(t *transfer, checked int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(t.grown)
	t.checked = checked
	t.grown = make(chan struct{})
}

// arrive records the current size of t's file, and wakes the waiting readers.
func (s *Store) arrive(t *transfer, size int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(t.grown)
	t.arrived = size
	t.grown = make(chan struct{})
}

// progress returns how many bytes of t have matched their marks or, if unchecked is true, how many
// have been received. The channel grown is closed at the next change.
func (s *Store) progress(t *transfer, unchecked bool) (size int64, grown <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if unchecked {
		return max(t.checked, t.arrived), t.grown
	}
	return t.checked, t.grown
}

// offer lets other nodes read d's file while it is being downloaded. t is the transfer for d.
func (d *download) offer(t *transfer) {
	d.passed = t
	d.piece = minPassedPieceBytes

	d.s.mu.Lock()
	defer d.s.mu.Unlock()
	t.name = filepath.Base(d.path)
}

// join starts reporting t's progress to the sender, and returns the peers that the first report
// yields.
func (s *Store) join(ctx context.Context, t *transfer, report Report) (peers []string) {
	s.mu.Lock()
	if !s.closed() {
		s.wg.Go(func() { s.keepReporting(t, report) })
	}
	s.mu.Unlock()

	return report(ctx, t.size)
}

func (s *Store) keepReporting(t *transfer, report Report) {
	for ended := false; !ended; {
		select {
		case <-time.After(ReportInterval):
		case <-t.done:
			ended = true
		case <-s.ctx.Done():
			return
		}

		done, _ := s.progress(t, t.size <= spanBytes) // a small blob has no marks
		if t.arrivedInMembers != nil {
			done = t.arrivedInMembers()
		}
		report(s.ctx, t.size-done)
	}
}

// passOn serves a fetched blob to a peer, even while it is still being downloaded. It sends each
// span once it has matched its mark or, if the request has uncheckedHeader, each piece as soon as
// it is received. The blob may not have been compared with its hash. If the download fails, the
// response is cut short.
func (s *Store) passOn(w http.ResponseWriter, r *http.Request, hash string) {
	f, t, err := s.openChecked(r.Context(), hash)
	if err != nil {
		http.Error(w, "no such blob", http.StatusNotFound)
		return
	}
	defer f.Close()

	var at int64
	fmt.Sscanf(r.Header.Get("Range"), "bytes=%d-", &at) // without such a range, all is sent
	if _, err := f.Seek(at, io.SeekStart); err != nil || at >= t.size {
		http.Error(w, "the range is outside the blob", http.StatusRequestedRangeNotSatisfiable)
		return
	}

	unchecked := r.Header.Get(uncheckedHeader) != ""
	has, _ := s.progress(t, unchecked)

	var data io.Reader = f
	if r.Header.Get(vouchHeader) != "" && s.vouchesFor(t) {
		w.Header().Set(vouchHeader, "1")
		data = vouchedFile{s, t, f}
	}

	w.Header().Set(hasHeader, strconv.FormatInt(has, 10))
	w.Header().Set("Content-Length", strconv.FormatInt(t.size-at, 10))
	if at > 0 {
		w.Header().Set("Content-Range", fmt.Sprintf("bytes %d-%d/%d", at, t.size-1, t.size))
		w.WriteHeader(http.StatusPartialContent)
	}

	out := outlet{w, http.NewResponseController(w).Flush, unchecked}
	s.passRange(r.Context(), out, data, t, chunk.Range{At: at, Size: t.size - at})
}

// passRanges serves the ranges that a peer's request lists, even while the blob is still being
// downloaded. The request has uncheckedHeader, so data is sent as soon as it is received.
func (s *Store) passRanges(w http.ResponseWriter, r *http.Request, hash string) {
	f, t, err := s.openChecked(r.Context(), hash)
	if err != nil {
		http.Error(w, "no such blob", http.StatusNotFound)
		return
	}
	defer f.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	ranges, ok := acceptRanges(w, r, t.size)
	if !ok {
		return
	}

	// Ranges can be tiny, and only large writes compress well. The struct hides ReadFrom, which bypasses the buffer.
	buffer := bufio.NewWriterSize(struct{ io.Writer }{w}, pieceBytes)
	defer buffer.Flush()
	flush := func() error {
		if err := buffer.Flush(); err != nil {
			return err
		}
		return http.NewResponseController(w).Flush()
	}

	for _, wanted := range ranges {
		if _, err := f.Seek(wanted.At, io.SeekStart); err != nil {
			return
		}
		if sent := s.passRange(r.Context(), outlet{buffer, flush, true}, f, t, wanted); !sent {
			return
		}
	}
}

// outlet is the body of an answer to a peer.
type outlet struct {
	w         io.Writer
	flush     func() error
	unchecked bool // the peer also accepts data that hasn't been compared with a mark yet
}

// passRange sends a range of the file of t as it arrives, and reports whether all was sent. The offset of f must be
// the start of the range.
func (s *Store) passRange(ctx context.Context, out outlet, f io.Reader, t *transfer, wanted chunk.Range) (sent bool) {
	at := wanted.At
	end := wanted.At + wanted.Size

	for ended := false; ; {
		has, grown := s.progress(t, out.unchecked)
		n, err := io.CopyN(out.w, f, max(0, min(has, end)-at))
		at += n
		if err != nil || at == end || ended {
			return at == end
		}
		if err := out.flush(); err != nil {
			return false
		}

		select {
		case <-grown:
		case <-t.done:
			ended = true
		case <-ctx.Done():
			return false
		}
	}
}

// openChecked opens a blob's file for passing on to a peer, and returns the transfer that tracks
// its progress. For a complete blob, it returns a transfer in which all bytes are already checked.
func (s *Store) openChecked(ctx context.Context, hash string) (*os.File, *transfer, error) {
	for {
		s.mu.Lock()
		t := s.fetching[hash]
		if e := s.blobs[hash]; e != nil && !e.staged {
			t = &transfer{size: e.size, entry: e, name: filepath.Base(e.path), checked: e.size, isVouched: e.vouchesLocked()}
		}
		if t == nil || t.entry == nil { // a tree has no file
			s.mu.Unlock()
			return nil, nil, notFound(hash)
		}

		t.entry.passed = true
		name := t.name
		s.mu.Unlock()

		f, err := os.OpenInRoot(s.dir, name) // unlike Open, this lets Windows rename the file
		if err == nil || t.done == nil {
			return f, t, err
		}
		select { // the file is being renamed, or is a cache copy, so wait until it is complete
		case <-t.done:
		case <-ctx.Done():
			return nil, nil, context.Cause(ctx)
		}
	}
}
