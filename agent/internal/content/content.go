package content

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/home"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/block"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/hints"
	"github.com/scagent/scagent/tasks/store/inprocess"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/store/squeeze"
	"github.com/scagent/scagent/tasks/store/stream"
)

// MaxBytes limits the size of one file.
const MaxBytes = 1 << 40

// Path is the prefix of the URLs of contents.
const Path = blob.Path

// Store has the contents of this node, and fetches those of other nodes. Its exported fields are constant.
type Store struct {
	Blobs   *blob.Store
	Streams *stream.Store     // live standard input of tasks
	Node    string            // the id of this node
	Client  *http.Client      // to nodes, by id
	Bulk    *http.Client      // the same, for large contents
	Trusted http.RoundTripper // to nodes that prove more than a worker token
	Logger  *slog.Logger
	// Request, Sender and WhilePresent are the methods of reach.Connector.
	Request      func(ctx context.Context, client *http.Client, method, node, path string) (*http.Response, error)
	Sender       func(*http.Request) (membership.Member, bool)
	WhilePresent func(ctx context.Context, node string) (context.Context, context.CancelFunc)
	// Member is the method of membership.Pool.
	Member func(node string) (membership.Member, bool)
	// HasWorkerWithout reports whether a worker of the pool lacks a feature.
	HasWorkerWithout func(*release.Feature) bool

	Fallbacks *fallback.Log    // of the whole agent; may be nil
	InProcess *inprocess.Table // set by Open

	Hints hints.Table // shared with the master of this node

	silent   silentHolders
	chains   chains
	askers   askers
	arrivals arrivals
	wanted   wanted
	pins     pins
	blocks   block.Store
	links    squeeze.Links // of the senders of blocks
	borrowed bool          // Blobs was set before Open, and stays open

	gathering sync.Map // by holder: a channel with one token while a tree arrives
}

// Open opens the stores of a state directory, except Blobs if that is set.
func (s *Store) Open(stateDir string, b *budget.Budget) (err error) {
	s.borrowed = s.Blobs != nil
	s.chains.byHash = map[string][]*receiver{}
	s.silent.until = map[string]time.Time{}
	s.pins.byMaster = map[string]*pinSet{}
	s.wanted.open()

	s.Streams, err = stream.Open(filepath.Join(stateDir, "streams"))
	if err != nil {
		return err
	}

	if !s.borrowed {
		if s.Blobs, err = blob.OpenWithBudget(filepath.Join(stateDir, "blobs"), b); err != nil {
			return err
		}
		s.Blobs.UseChunks()
		s.Blobs.SetFallbacks(s.Fallbacks)
	}

	s.InProcess = inprocess.NewTable(s.Blobs, func() bool { return s.HasWorkerWithout(release.UnhashedValues) })
	return nil
}

// Start lets the store send its own requests to other nodes.
func (s *Store) Start() { s.wanted.wg.Start() }

// Close closes what Open has opened.
func (s *Store) Close() error {
	s.wanted.close()
	s.blocks.Clear()

	var errs []error
	if s.Streams != nil {
		errs = append(errs, s.Streams.Close())
	}
	if s.Blobs != nil && !s.borrowed {
		errs = append(errs, s.Blobs.Close())
	}
	return errors.Join(errs...)
}

// Fetch opens content that a task of a node refers to by hash, for a runner.
func (s *Store) Fetch(ctx context.Context, node string, c *tasks.Content) (io.ReadCloser, error) {
	if c.Size == tasks.StreamSize {
		return s.openStream(ctx, node, c.Blob)
	}
	if block.IsName(c.Blob) {
		return s.fetchBlock(ctx, node, c)
	}
	if c.Holder != "" {
		return s.fetchTemp(ctx, node, c)
	}

	f, err := s.fetchBlob(ctx, node, c)
	if err != nil {
		return nil, err
	}
	return f, nil
}

func (s *Store) fetchBlob(ctx context.Context, node string, c *tasks.Content) (*blob.Held, error) {
	client, url := s.at(node, c)
	transport := &holderTransport{RoundTripper: named{client.Transport, s.Node}, silent: &s.silent}
	client = &http.Client{Transport: transport}
	f, err := s.Blobs.Fetch(ctx, client, url, c.Blob, c.Size, s.reporter(node, c.Blob, transport))

	// A node cannot dial itself, and that error would hide the loss.
	isOwnAndGone := err != nil && node == s.Node && !s.Blobs.Has(c.Blob)
	if isOwnAndGone && ctx.Err() == nil && !errors.Is(err, blob.ErrNotFound) {
		return nil, fmt.Errorf("%w: %s", blob.ErrNotFound, c.Blob)
	}
	if err != nil {
		return nil, err
	}

	f.KeepForRun(ctx)
	return f, nil
}

// at returns the client and the URL for content on another node.
func (s *Store) at(node string, c *tasks.Content) (client *http.Client, url string) {
	client = s.Client
	if c.Size >= blob.BulkBytes {
		client = &http.Client{Transport: blob.Split{Bulk: s.Bulk.Transport, Other: s.Client.Transport}}
	}
	return client, "http://" + node + Path + c.Blob
}

// openStream opens a stream that a client of the given node writes.
func (s *Store) openStream(ctx context.Context, node, name string) (io.ReadCloser, error) {
	if node == s.Node {
		return s.Streams.Open(ctx, name)
	}

	res, err := s.Request(ctx, s.Client, http.MethodGet, node, Path+name)
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

// Keep takes ownership of an output file of a task. It reads a file of at most inline bytes
// into memory, and moves a larger one to the blob store. There the file has a temporary name,
// because only the master computes its hash.
func (s *Store) Keep(path string, inline int64) (tasks.Content, error) {
	b, _, err := home.ReadFile(path, inline+1)
	if err != nil {
		return tasks.Content{}, err
	}
	if int64(len(b)) <= inline {
		return tasks.Content{Inline: b}, nil
	}

	name, size, err := s.Blobs.Stage(path)
	return tasks.Content{Blob: name, Size: size}, err
}

// KeepValue is Keep for the result of a function that is too large for a message.
func (s *Store) KeepValue(value []byte) (tasks.Content, error) {
	name, size, err := s.Blobs.StageBytes(value)
	return tasks.Content{Blob: name, Size: size}, err
}

// Value returns the result of a function that arrived as a file.
func (s *Store) Value(c *tasks.Content) ([]byte, error) {
	if c.Size > tasks.MaxLargeValueBytes {
		return nil, fmt.Errorf("the result is too large (%d bytes, the limit is %d)", c.Size, tasks.MaxLargeValueBytes)
	}

	f, _, err := s.Blobs.Get(c.Blob)
	if err != nil {
		return nil, fmt.Errorf("the result is no longer stored: %w", err)
	}
	defer f.Close()
	return io.ReadAll(f)
}

// Receive fetches an output file from the worker, holds it, and sets its hash.
func (s *Store) Receive(ctx context.Context, node string, c *tasks.Content) error {
	hash, size, err := s.receive(ctx, node, c)
	if err != nil {
		return err
	}

	c.Blob = hash
	c.Size = size
	return nil
}

// ReceiveTrusted is Receive from a worker that must prove more than a worker token.
func (s *Store) ReceiveTrusted(ctx context.Context, node string, c *tasks.Content) error {
	if node == s.Node {
		return s.Receive(ctx, node, c)
	}

	_, url := s.at(node, c)
	hash, err := s.Blobs.Receive(ctx, &http.Client{Transport: s.Trusted}, url, c.Size)
	if err != nil {
		return err
	}

	c.Blob = hash
	return nil
}

func (s *Store) receive(ctx context.Context, node string, c *tasks.Content) (hash string, size int64, err error) {
	if node == s.Node {
		f, _, err := s.Blobs.Get(c.Blob)
		if err != nil {
			return "", 0, err
		}
		defer f.Close()
		return s.Blobs.TakeStaged(ctx, f, MaxBytes)
	}

	client, url := s.at(node, c)
	hash, err = s.Blobs.Receive(ctx, client, url, c.Size)
	return hash, c.Size, err
}

// Hold keeps content until Release.
func (s *Store) Hold(c *tasks.Content) {
	if c.Holder != "" {
		s.want(c, 1)
		return
	}
	if c.Size == tasks.StreamSize {
		s.Streams.Hold(c.Blob)
		return
	}
	if block.IsName(c.Blob) {
		s.blocks.Hold(c.Blob)
		return
	}
	if err := s.Blobs.Hold(c.Blob); err != nil {
		s.Logger.Warn("agent: a stored file is missing", "blob", c.Blob, "err", err)
	}
}

// Sync returns when content is on the disk.
func (s *Store) Sync(c *tasks.Content) error {
	if c.Size == tasks.StreamSize {
		return nil // a stream ends with its writer
	}
	return s.Blobs.Sync(c.Blob)
}

// Release undoes one Hold.
func (s *Store) Release(c *tasks.Content) {
	switch {
	case c.Holder != "":
		s.want(c, -1)
	case c.Size == tasks.StreamSize:
		s.Streams.Release(c.Blob)
	case block.IsName(c.Blob):
		s.blocks.Release(c.Blob)
	case c.Blob != "":
		s.Blobs.Release(c.Blob)
	}
}

// ServeHTTP serves the blobs and streams of this node to others.
func (s *Store) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	name := strings.TrimPrefix(r.URL.Path, Path)
	if block.IsName(name) {
		s.serveBlock(w, r, name)
		return
	}
	if name == packedName && r.Method == http.MethodPost {
		s.servePacked(w, r)
		return
	}
	defer s.blobFromBlock(r.Context(), name)()

	if hash, ok := strings.CutSuffix(name, receiversPath); ok && r.Method == http.MethodPost {
		s.serveReport(w, r, hash)
		return
	}

	hash, _, _ := strings.Cut(name, "/")
	s.writeOut(hash)

	if r.Header.Get(wholeHeader) != "" && !s.Blobs.Has(hash) {
		http.Error(w, "no such blob", http.StatusNotFound)
		return
	}

	if answered := s.serveTemp(w, r, name); answered {
		return
	}

	if s.refersToPeers(r, name) {
		w.WriteHeader(http.StatusMultipleChoices)
		return
	}

	if r.Method != http.MethodGet || !s.Streams.Has(name) {
		s.Blobs.ServeHTTP(w, r)
		return
	}

	in, err := s.Streams.Open(r.Context(), name)
	if err != nil {
		http.Error(w, err.Error(), http.StatusNotFound)
		return
	}
	defer in.Close()

	w.Header().Set("Content-Type", "application/octet-stream")
	Copy(w, in)
}

// Copy copies a body as it arrives. If the body breaks off, Copy aborts the connection, so that the
// client does not take the body for complete.
func Copy(w http.ResponseWriter, from io.Reader) {
	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Time{}) // no deadline: a stream takes as long as its tasks

	b := make([]byte, 64<<10)
	n := 0
	for {
		// The first iteration sends the head. An error means that the client is gone.
		if _, err := w.Write(b[:n]); err != nil {
			return
		}
		if err := rc.Flush(); err != nil {
			return
		}

		var err error
		n, err = from.Read(b)
		switch {
		case n > 0: // the next Read returns the error again
		case err == io.EOF:
			return
		case err != nil:
			panic(http.ErrAbortHandler)
		}
	}
}
