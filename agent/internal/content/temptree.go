package content

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// Small temporary files are transferred together, as a tree of blobs that their holder packs on
// request. The receiver then asks separately for each file that the tree lacks. Those requests
// report the cause of any failure.

// treeName is appended to Path to form the route of serveTree.
const treeName = "tree"

// maxTreeRequestBytes is enough for the hashes of all files that a job takes.
const maxTreeRequestBytes = 8 << 20

type treeRequest struct {
	Blobs     []string `json:"blobs"`
	OnlyNames bool     `json:"only_names,omitempty"`
}

func (s *Store) serveTree(w http.ResponseWriter, r *http.Request) {
	var req treeRequest
	if err := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxTreeRequestBytes)).Decode(&req); err != nil {
		http.Error(w, "expected a JSON list of blobs", http.StatusBadRequest)
		return
	}

	packed := s.packTree(req)
	defer packed.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	Copy(w, packed)
}

// packTree returns a tree of the requested blobs, leaving out any that are large, missing or
// damaged. The caller must close it to stop the goroutine that writes it.
func (s *Store) packTree(req treeRequest) io.ReadCloser {
	r, w := io.Pipe()
	go func() { w.CloseWithError(s.writeTree(w, req)) }()
	return r
}

func (s *Store) writeTree(to io.Writer, req treeRequest) error {
	buffered := bufio.NewWriterSize(to, 64<<10)
	w := filetree.NewWriter(buffered)
	for _, hash := range req.Blobs {
		if err := s.addToTree(w, hash, req.OnlyNames); err != nil {
			return err
		}
	}

	if err := w.Close(); err != nil {
		return err
	}
	return buffered.Flush()
}

func (s *Store) addToTree(w *filetree.Writer, hash string, onlyName bool) error {
	if !tasks.IsHash(hash) {
		return nil
	}
	f, size, err := s.Blobs.Get(hash)
	if err != nil {
		return nil // a separate request for this blob will report why
	}
	defer f.Close()

	e := &filetree.Entry{Name: hash, Mode: 0o600, Size: size, Apart: onlyName}
	switch {
	case size > filetree.MaxBlobBytes:
		return nil
	case onlyName:
		return w.Add(e)
	}
	_, err = w.File(e, f) // the receiver notices if the file has changed
	return err
}

// OpenTempTree returns a tree of blobs from their holder. It is readable until ctx ends.
func (s *Store) OpenTempTree(ctx context.Context, holder string, hashes []string) (io.ReadCloser, error) {
	return s.openTree(ctx, holder, treeRequest{Blobs: hashes})
}

func (s *Store) openTree(ctx context.Context, holder string, what treeRequest) (io.ReadCloser, error) {
	if holder == s.Node {
		return s.packTree(what), nil
	}

	body, _ := json.Marshal(what) // can't fail for this type
	req, err := http.NewRequest(http.MethodPost, "http://"+holder+Path+treeName, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}

	ctx, cancel := s.WhilePresent(ctx, holder)
	idle := time.AfterFunc(holderIdle, cancel)
	defer idle.Stop()

	res, err := s.Client.Transport.RoundTrip(req.WithContext(ctx)) // unlike Do, this follows no redirects
	if err != nil {
		cancel()
		return nil, err
	}

	packed := &remoteTree{body: res.Body, cancel: cancel}
	if res.StatusCode != http.StatusOK {
		packed.Close()
		return nil, fmt.Errorf("host %s responded with %s", holder, res.Status)
	}
	return packed, nil
}

// readTree requests a tree from holder, and calls each for every blob in it. It stops silently at
// the first error.
func (s *Store) readTree(ctx context.Context, holder string, what treeRequest, each func(hash string, data []byte) error) {
	packed, err := s.openTree(ctx, holder, what)
	if err != nil {
		return
	}
	defer packed.Close()

	asked := map[string]bool{}
	for _, hash := range what.Blobs {
		asked[hash] = true
	}

	filetree.ReadBlobs(packed, func(hash string, data []byte) error {
		if !asked[hash] {
			return filetree.ErrBad
		}
		delete(asked, hash)
		return each(hash, data)
	})
}

// remoteTree is the body of a holder's response. A Read fails if the holder sends nothing for
// holderIdle.
type remoteTree struct {
	body   io.ReadCloser
	cancel context.CancelFunc
}

func (t *remoteTree) Read(p []byte) (int, error) {
	idle := time.AfterFunc(holderIdle, t.cancel)
	defer idle.Stop()
	return t.body.Read(p)
}

func (t *remoteTree) Close() error {
	defer t.cancel()
	return t.body.Close()
}

// smallByHolder returns the hashes of the files that are small enough for a tree, grouped by holder
// and without duplicates.
func smallByHolder(files []tasks.Content) map[string][]string {
	byHolder := map[string][]string{}
	for _, c := range files {
		if c.Size <= filetree.MaxBlobBytes {
			byHolder[c.Holder] = append(byHolder[c.Holder], c.Blob)
		}
	}

	for holder, hashes := range byHolder {
		slices.Sort(hashes)
		byHolder[holder] = slices.Compact(hashes)
	}
	return byHolder
}
