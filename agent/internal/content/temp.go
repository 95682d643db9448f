package content

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// This file transfers the files of tasks.Task.OutputsTemp. They stay on the worker that made them, their holder.

const (
	// intactParameter makes the holder compare a blob with its hash before it answers.
	intactParameter = "intact"
	// holderIdle is how long a holder may send no data.
	holderIdle = 30 * time.Second
	// slowHashRate is how many bytes per second even a slow holder can hash.
	slowHashRate = 20 << 20
)

// KeepTemp takes ownership of a temporary output file, which stays on this node.
func (s *Store) KeepTemp(ctx context.Context, path string) (tasks.Content, error) {
	hash, size, err := s.Blobs.Temp.Keep(ctx, path)
	return tasks.Content{Blob: hash, Size: size}, err
}

// fetchTemp fetches a temporary file from its holder, or failing that from another node. The error
// is a *execution.TempError unless this node caused it. A sparse file stays sparse on Linux, but is
// transferred and charged to the cache at its full size.
func (s *Store) fetchTemp(ctx context.Context, master string, c *tasks.Content) (io.ReadCloser, error) {
	f, err := s.fetchVerified(ctx, c.Holder, c)
	if err == nil || isOwnFailure(ctx, err) {
		return f, err
	}

	failure := tempError(c, err)

	// Fall back to the master, which knows the workers that have copies. It may also be able to
	// reach a holder that this node can't.
	others := []string{master}
	if master == s.Node {
		others = s.tempSources(c)
	}

	for _, node := range others {
		if node == c.Holder || node == s.Node {
			continue
		}

		f, err = s.fetchVerified(ctx, node, c)
		if err == nil || isOwnFailure(ctx, err) {
			return f, err
		}
	}
	return nil, failure
}

// fetchVerified fetches c from node, and checks it against its hash. It gives up if node leaves the
// pool. For a large file that a trusted node vouches for, only the checksums are compared.
func (s *Store) fetchVerified(ctx context.Context, node string, c *tasks.Content) (io.ReadCloser, error) {
	ctx, cancel := s.WhilePresent(ctx, node)
	defer cancel()

	f, err := s.openOrFetch(ctx, node, c)
	if err != nil {
		return nil, err
	}
	if err := f.Verify(); err != nil {
		f.Close()
		return nil, err
	}
	return f, nil
}

// openOrFetch opens c locally if node is this node, and otherwise downloads it from node.
func (s *Store) openOrFetch(ctx context.Context, node string, c *tasks.Content) (*blob.Held, error) {
	if node == s.Node {
		s.writeOut(c.Blob)
		return s.Blobs.Temp.Use(ctx, c.Blob)
	}

	request := s.sharedRequest(node, c)
	request.HasHoles = true
	f, err := s.Blobs.Fetch(ctx, request)
	if err == nil {
		f.KeepForRun(ctx)
	}
	return f, err
}

// isOwnFailure reports whether a download has failed because of this node.
func isOwnFailure(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.Is(err, blob.ErrFull) || errors.Is(err, blob.ErrClosed)
}

func tempError(c *tasks.Content, err error) *execution.TempError {
	lost := errors.Is(err, blob.ErrNotFound) || errors.Is(err, blob.ErrCorrupt)
	return &execution.TempError{Blob: c.Blob, Holder: c.Holder, Lost: lost, Err: err}
}

// openAtHolder opens c for reading directly from its holder, without storing it on this node. The
// file is readable until ctx is done. Any error is a *execution.TempError.
func (s *Store) openAtHolder(ctx context.Context, c *tasks.Content) (io.ReadSeekCloser, error) {
	if c.Holder == s.Node {
		f, _, err := s.Blobs.Get(c.Blob)
		if err != nil {
			return nil, tempError(c, err)
		}
		return f, nil
	}

	f := &remoteFile{s: s, content: *c}
	f.ctx, f.cancel = s.WhilePresent(ctx, c.Holder)

	head, err := f.request(http.MethodHead)
	if err != nil {
		f.Close()
		return nil, tempError(c, err)
	}
	head.Close()
	return f, nil
}

// passTemp relays a temporary file to a worker that doesn't support holders, or can't reach this
// file's holder. This node serves no marks (checksums) for the file, so the worker checks it
// against its hash.
func (s *Store) passTemp(w http.ResponseWriter, r *http.Request, c *tasks.Content) {
	f, err := s.OpenTemp(r.Context(), c)
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	defer f.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	http.ServeContent(w, r, "", time.Time{}, f)
}

// serveTemp handles the requests for temporary files, and reports whether it has written a
// response.
func (s *Store) serveTemp(w http.ResponseWriter, r *http.Request, hash string) (answered bool) {
	if hash == treeName && r.Method == http.MethodPost {
		s.serveTree(w, r)
		return true
	}

	if r.URL.RawQuery == intactParameter {
		if f, _, err := s.Blobs.Get(hash); err == nil { // Get removes the blob if it is damaged
			f.Close()
		}
		return false
	}

	c, isWanted := s.wanted.find(hash)
	if !isWanted || r.Method != http.MethodGet || s.Blobs.Has(hash) {
		return false
	}
	s.passTemp(w, r, &c)
	return true
}

// remoteFile reads a content from its holder.
type remoteFile struct {
	s       *Store
	content tasks.Content
	ctx     context.Context
	cancel  context.CancelFunc

	offset int64
	body   io.ReadCloser // the data from offset on; nil until the next Read
}

// request asks the holder for the content, starting at f.offset.
func (f *remoteFile) request(method string) (io.ReadCloser, error) {
	hashing := time.Duration(f.content.Size/slowHashRate) * time.Second
	idle := time.AfterFunc(holderIdle+hashing, f.cancel)
	defer idle.Stop()

	url := urlOf(f.content.Holder, f.content.Blob)
	req, err := http.NewRequestWithContext(f.ctx, method, url+"?"+intactParameter, nil)
	if err != nil {
		return nil, err
	}

	want := http.StatusOK
	if f.offset > 0 {
		req.Header.Set("Range", fmt.Sprintf("bytes=%d-", f.offset))
		want = http.StatusPartialContent
	}

	res, err := f.s.Client.Transport.RoundTrip(req) // unlike Do, this follows no redirects
	if err != nil {
		return nil, err
	}
	if res.StatusCode == want {
		if method == http.MethodHead && leftover.SetOf(f.content.Blob) != "" { // only the holder knows its size
			f.content.Size = res.ContentLength
		}
		return res.Body, nil
	}

	res.Body.Close()
	if res.StatusCode == http.StatusNotFound {
		return nil, blob.ErrNotFound
	}
	return nil, fmt.Errorf("the response was %s", res.Status)
}

func (f *remoteFile) Read(p []byte) (n int, err error) {
	left := f.content.Size - f.offset
	if left <= 0 {
		return 0, io.EOF
	}

	if f.body == nil {
		if f.body, err = f.request(http.MethodGet); err != nil {
			return 0, err
		}
	}

	idle := time.AfterFunc(holderIdle, f.cancel)
	defer idle.Stop()

	n, err = io.LimitReader(f.body, left).Read(p)
	f.offset += int64(n)
	if err == io.EOF && int64(n) < left {
		err = io.ErrUnexpectedEOF
	}
	return n, err
}

func (f *remoteFile) Seek(offset int64, whence int) (int64, error) {
	switch whence {
	case io.SeekCurrent:
		offset += f.offset
	case io.SeekEnd:
		offset += f.content.Size
	}
	if offset < 0 {
		return 0, errors.New("seek before the start of the file")
	}

	f.closeBody()
	f.offset = offset
	return offset, nil
}

func (f *remoteFile) closeBody() {
	if f.body != nil {
		f.body.Close()
		f.body = nil
	}
}

func (f *remoteFile) Close() error {
	f.cancel()
	f.closeBody()
	return nil
}
