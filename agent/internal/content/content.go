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
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/observe/fallback"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/block"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/holdings"
	"github.com/scagent/scagent/tasks/store/inprocess"
	"github.com/scagent/scagent/tasks/store/squeeze"
	"github.com/scagent/scagent/tasks/store/stream"
)

// MaxBytes limits the size of one file.
const MaxBytes = 1 << 40

// Path is the prefix of the URLs of contents.
const Path = blob.Path

// Store keeps this node's contents, and fetches contents from other nodes. Its exported fields are
// constant.
type Store struct {
	Blobs   *blob.Store
	Streams *stream.Store     // live standard input of tasks
	Node    string            // the id of this node
	Client  *http.Client      // sends requests to other nodes, addressed by id
	Bulk    *http.Client      // like Client, but for large contents
	Trusted http.RoundTripper // only connects to nodes that have more than a worker token
	Logger  *slog.Logger
	// Request, Sender and WhilePresent are the methods of reach.Connector.
	Request      func(ctx context.Context, client *http.Client, method, node, path string) (*http.Response, error)
	Sender       func(*http.Request) (membership.Member, bool)
	WhilePresent func(ctx context.Context, node string) (context.Context, context.CancelFunc)
	// Member is the method of membership.Pool.
	Member func(node string) (membership.Member, bool)

	Fallbacks *fallback.Log    // of the whole agent; may be nil
	InProcess *inprocess.Table // set by Open

	Hints holdings.Table // shared with the master of this node

	silent   silentHolders
	chains   chains
	askers   askers
	arrivals arrivals
	wanted   wanted
	pins     pins
	blocks   block.Store
	links    squeeze.Links // link speeds of the nodes that send us blocks
	borrowed bool          // Blobs was set before Open, so Close leaves it open

	gathering sync.Map // by holder: a channel of capacity 1 that serializes gatherTree
}

// Open opens the blob store and the stream store in stateDir. cfg configures the former, apart from
// its directory and its bases. If Blobs is already set, it is used as it is.
func (s *Store) Open(stateDir string, cfg blob.Config) (err error) {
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
		cfg.Dir = filepath.Join(stateDir, "blobs")
		cfg.Bases = blob.CachedBases
		cfg.Fallbacks = s.Fallbacks
		if s.Blobs, err = blob.Open(cfg); err != nil {
			return err
		}
	}

	s.InProcess = inprocess.NewTable(s.Blobs.Temp, s.Blobs.Disk.FreeBytes)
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

// Fetch opens the content c for a runner, downloading it if necessary. node is the master of the
// task that refers to c.
func (s *Store) Fetch(ctx context.Context, node string, c *tasks.Content, kin blob.Kin) (io.ReadCloser, error) {
	if c.Size == execution.StreamSize {
		return s.openStream(ctx, node, c.Blob)
	}
	if block.IsName(c.Blob) {
		return s.fetchBlock(ctx, node, c)
	}
	if c.Holder != "" {
		return s.fetchTemp(ctx, node, c)
	}

	request := s.sharedRequest(node, c)
	request.Kin = kin
	if filetree.IsTreeName(c.Blob) {
		t, err := s.Blobs.FetchTree(ctx, request)
		if err != nil {
			return nil, s.explain(ctx, node, c, err)
		}
		return t, nil
	}

	f, err := s.Blobs.Fetch(ctx, request)
	if err != nil {
		return nil, s.explain(ctx, node, c, err)
	}

	f.KeepForRun(ctx)
	return f, nil
}

// explain returns the error for a failed fetch from node. If our own blob is gone, the fetch fails
// because a node can't dial itself, so explain reports the lost blob instead.
func (s *Store) explain(ctx context.Context, node string, c *tasks.Content, err error) error {
	if node == s.Node && !s.Blobs.Has(c.Blob) && ctx.Err() == nil && !errors.Is(err, blob.ErrNotFound) {
		return fmt.Errorf("%w: %s", blob.ErrNotFound, c.Blob)
	}
	return err
}

// request returns the request for content on another node.
func (s *Store) request(node string, c *tasks.Content) blob.Request {
	return blob.Request{Name: c.Blob, Size: max(c.Size, 0), From: func(name string, isBulk bool) blob.Route {
		route := blob.Route{URL: urlOf(node, name), Transport: s.Client.Transport}
		if isBulk {
			route.Transport = blob.Split{Bulk: s.Bulk.Transport, Other: s.Client.Transport}
		}
		return route
	}}
}

// sharedRequest is like request, but also lets other workers supply the content.
func (s *Store) sharedRequest(node string, c *tasks.Content) blob.Request {
	request := s.request(node, c)
	direct := request.From

	request.From = func(name string, isBulk bool) blob.Route {
		route := direct(name, isBulk)
		transport := &holderTransport{RoundTripper: named{route.Transport, s.Node}, silent: &s.silent}
		return blob.Route{URL: route.URL, Transport: transport, Report: s.reporter(node, name, transport)}
	}
	return request
}

func urlOf(node, name string) string { return "http://" + node + Path + name }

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

// Keep takes ownership of a task's output file. A file of at most inline bytes is read into memory,
// and a larger one is moved to the blob store. It gets a temporary name there, because only the
// master computes its hash.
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

// KeepValue stores a function result that is too large for a message. As with Keep, the blob gets a
// temporary name.
func (s *Store) KeepValue(value []byte) (tasks.Content, error) {
	name, size, err := s.Blobs.StageBytes(value)
	return tasks.Content{Blob: name, Size: size}, err
}

// Value reads a function result that was received as a blob.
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

// Receive downloads the output file c from the worker node, keeps it as Hold does, and sets c.Blob
// to its hash.
func (s *Store) Receive(ctx context.Context, node string, c *tasks.Content, how blob.Wishes) (err error) {
	request := s.request(node, c)
	request.IsStaged = true
	request.Wishes = how
	if how.NeedsTrust {
		request.From = func(name string, _ bool) blob.Route { return blob.Route{URL: urlOf(node, name), Transport: s.Trusted} }
	}

	received := *c
	if node == s.Node {
		received.Blob, received.Size, err = s.Blobs.TakeStaged(ctx, request, MaxBytes)
	} else {
		received.Blob, err = s.Blobs.Download(ctx, request)
	}

	if err == nil {
		*c = received
	}
	return err
}

// Hold protects c from removal until Release is called.
func (s *Store) Hold(c *tasks.Content) {
	if c.Holder != "" {
		s.want(c, 1)
		return
	}
	if c.Size == execution.StreamSize {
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

// Sync returns once c has been flushed to disk.
func (s *Store) Sync(c *tasks.Content) error {
	if c.Size == execution.StreamSize {
		return nil // a stream ends with its writer
	}
	return s.Blobs.Sync(c.Blob)
}

// Release undoes one Hold.
func (s *Store) Release(c *tasks.Content) {
	switch {
	case c.Holder != "":
		s.want(c, -1)
	case c.Size == execution.StreamSize:
		s.Streams.Release(c.Blob)
	case block.IsName(c.Blob):
		s.blocks.Release(c.Blob)
	case c.Blob != "":
		s.Blobs.Release(c.Blob)
	}
}

// ServeHTTP serves this node's blobs and streams to other nodes.
//
// GET /scagent/v1/blob/SHA256 returns a content by its hash, or a task's output by the 64
// hexadecimal digits in the task's result. It supports ranges. The header Scagent-Crc32c gives the
// CRC-32C of the whole content in hexadecimal. A GET of a task's output of 1 MiB or more omits the
// header, and HEAD waits until the checksum is known. In the sections that follow, one-word routes
// such as GET marks are relative to blob/SHA256/.
//
// # Temporary files
//
// A worker fetches an input that has a holder from that holder, just as it would from its master.
//
//   - A value that has stayed in its process becomes a blob when its name is first requested
//     (inprocess.go).
//   - The master forwards GET blob/SHA256 for such an input to the holder. It adds ?intact, which
//     makes the holder check its copy first.
//   - POST blob/tree with {"blobs":[HASH…],"only_names":BOOL} returns a tree of the intact blobs of
//     up to 1 MiB, named by their hashes. The receiver requests the other blobs one by one.
//   - POST /scagent/v1/pins with {"master":ID,"reset":BOOL,"add":[HASH…],"remove":[HASH…]} marks
//     files as in use on their holder for an hour. A master sends its changes, and an empty change
//     every 30 s. If reset is false and the holder has no pins for that master, it responds with
//     409. With {"fetched":SET}, it ends the protection of a failed task's changes (package
//     leftover).
//
// # Fetching from other workers
//
// A worker can fetch an input from nodes other than its master:
//
//   - GET marks returns a mark for the end of each complete span of 4 MiB, and one for the end of the
//     content. A mark is the CRC-32C (u32) and the SHA-256 (32 bytes) of all bytes up to that
//     point. For a task's output, the SHA-256 is zero.
//   - POST receivers?left=BYTES tells the master how much the caller still needs. A worker sends it
//     before its download, every second during it, and at the end. The response lists the ids of up
//     to two nodes that can supply the input, one per line, or up to six with &peers=6. In a pool
//     without a secret, the header Scagent-Node identifies the caller.
//   - The Scagent-Holders headers of that response list up to three nodes that had the input
//     earlier. Requests to them carry Scagent-Whole: 1, and get 404 unless the node has the
//     complete content.
//   - For an input of 128 KiB to 4 MiB, a worker first requests the blob or its ranges with
//     Scagent-Peers: 1. It reports to receivers only if the response is 300, which means that other
//     nodes can supply the input.
//   - GET checked returns content that the node may still be receiving. Each span is sent once it
//     has matched its mark, and the caller must compare it with the marks from its own master. The
//     only supported range is bytes=N-. With Scagent-Unchecked: 1, the node sends the bytes as it
//     receives them. The header Scagent-Has says how many bytes the node has.
//
// # Vouching
//
// With Scagent-Vouch: 1, a GET of the content, of marks or of checked asks the node to vouch for
// its response. If it does, the response carries the same header. A node vouches for content that
// it knows to match its hash, and for content that it is receiving only from nodes that vouch. If
// such a download switches to another source, the node ends the response before sending any of that
// source's data, and the caller asks again.
//
// The caller trusts the header only over TLS, and only from a node with the full secret. If the
// marks and all the data carry it, the caller compares only the checksums.
//
// # Fetching only the missing parts
//
// Numbers in these routes are uvarints, and tasks/store/internal/chunk defines the chunk boundaries. After a
// 404 or 405, the caller fetches the whole content.
//
//   - GET outline returns the size, a byte that is 1 for a packed directory, and 16 evenly spaced
//     samples of 64 bytes. Below 128 KiB, it returns the size and the content itself.
//   - POST ranges takes, for each range, its distance from the end of the previous range and its
//     size. The response contains the bytes of those ranges. For a task's output, it has the
//     checksum under the same conditions as a GET.
//   - GET files returns the names and hashes of the files in the content (see
//     tasks/store/listing).
//   - POST filechunks takes ranges as above, and returns a list of chunks for each: the size and
//     the XXH64 (u64) of each chunk. A size of 0 is a keep-alive, and has no checksum.
//
// # Directories
//
// For the name of a tree (see filetree.Manifest), a worker fetches the manifest and the members that
// it lacks, each as a blob. It reports its progress and asks for filechunks under the tree's name. A
// GET of that name, or of its marks, treats the tree as a plain blob without a hash.
//
// # Files of a snapshot
//
// POST blob/packed takes a JSON list of files, each with its hash and its position in a pack
// (packed.go). The response has one line of JSON for each file, in any order. The line is followed
// by the file's frame if the node has the pack, or by its plain data if the node has the file or is
// fetching it.
//
// A master refers a worker to another worker that asked for the file earlier, and tells it which
// files the job's other tasks have waited for. The worker checks each file against its hash, and
// asks the master for any that the other worker didn't supply.
//
// # Compression
//
// With Accept-Encoding: scagent-zstd, content is sent in blocks, whose layout is described in
// package squeeze. Scagent-Plain-Length replaces Content-Length, and ranges count uncompressed
// bytes. The request header Scagent-Link, which is slow or fast, says how quickly earlier responses
// were received. Scagent-Blocks: large allows compressed blocks of 1 MiB instead of 64 KiB.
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

// Copy streams a body to the response w, flushing after each read. If reading fails, it aborts the
// connection so that the client doesn't mistake the body for complete.
func Copy(w http.ResponseWriter, from io.Reader) {
	rc := http.NewResponseController(w)
	rc.SetWriteDeadline(time.Time{}) // no deadline: a stream takes as long as its tasks

	b := make([]byte, 64<<10)
	n := 0
	for {
		// The first iteration only sends the headers. An error means that the client is gone.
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
