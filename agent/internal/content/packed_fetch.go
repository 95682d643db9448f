package content

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/catalog"
)

const (
	// masterSilence and peerSilence are how long a sender may send nothing.
	masterSilence = 30 * time.Second
	peerSilence   = 2 * keepAliveInterval
)

var errSilent = errors.New("the sender stopped responding")

// packedFetch is one try to fetch some files.
type packedFetch struct {
	run       tasks.ID
	isAwaited bool // a task is waiting for the files
	check     bool // ask the sender to verify its pack
}

// fetch downloads files, and marks each of them as finished or failed. It asks the master first,
// then any workers that the master refers it to, and finally the master again for the rest.
func (r *SnapshotReader) fetch(f *packedFetch, files []*arrival) {
	first := packedRequest{MayRefer: !f.check, Check: f.check}
	if f.isAwaited {
		first.Job = f.run.String() + " " + r.listing
		first.Hints = r.hintCount(f.run)
	}

	byPeer := map[string][]*arrival{}
	err := r.ask(r.master, first, files, func(line packedLine) {
		if line.Form == asElsewhere {
			byPeer[line.Node] = append(byPeer[line.Node], files[line.File])
		} else if len(line.Hints) > 0 {
			r.noteHints(f.run, first.Hints+len(line.Hints))
			r.FetchAhead(f.run, line.Hints)
		}
	})

	var peers sync.WaitGroup
	for node, referred := range byPeer {
		peers.Go(func() { r.askPeer(node, referred) })
	}
	peers.Wait()

	r.fail(files, cmp.Or(err, blob.ErrNotFound)) // only affects the files that are still missing
}

func (r *SnapshotReader) askPeer(node string, files []*arrival) {
	ignore := func(packedLine) {}

	if !r.s.silent.has(node) {
		if err := r.ask(node, packedRequest{}, files, ignore); err != nil && !isOwnFailure(r.ctx, err) {
			r.s.silent.add(node)
		}
	}

	rest := slices.DeleteFunc(files, func(a *arrival) bool { return a.ended.Err() != nil })
	if len(rest) == 0 {
		return
	}
	if err := r.ask(r.master, packedRequest{}, rest, ignore); err != nil {
		r.fail(rest, err)
	}
}

func (r *SnapshotReader) hintCount(run tasks.ID) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.hints[run]
}

func (r *SnapshotReader) noteHints(run tasks.ID, count int) {
	const maxRuns = 1000

	r.mu.Lock()
	defer r.mu.Unlock()
	if len(r.hints) == maxRuns {
		clear(r.hints)
	}
	r.hints[run] = max(r.hints[run], count)
}

// ask sends node one request for files, and stores the files in the response. Lines that aren't
// followed by data are passed to other.
func (r *SnapshotReader) ask(node string, req packedRequest, files []*arrival, other func(packedLine)) error {
	for _, a := range files {
		req.Files = append(req.Files, a.Packed)
	}

	ctx, cancel := context.WithCancelCause(r.ctx)
	defer cancel(nil)

	patience, headPatience := peerSilence, keepAliveInterval
	if node == r.master {
		patience, headPatience = masterSilence, masterSilence
	}
	silence := time.AfterFunc(headPatience, func() { cancel(errSilent) })
	defer silence.Stop()

	body, err := r.s.requestPacked(ctx, node, &req)
	if err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	defer body.Close()

	answer := bufio.NewReaderSize(&watchedReader{body, silence, patience}, 64<<10)
	for {
		line, err := readLine(answer)
		switch {
		case err == io.EOF:
			return nil
		case err == nil && (line.File < 0 || line.File >= len(files)):
			err = errors.New("the answer names an unknown file")
		case err == nil && (line.Form == asFrame || line.Form == asPlain):
			err = r.store(ctx, files[line.File], line.Form, answer)
		case err == nil:
			other(line)
		}

		if err != nil {
			return cmp.Or(context.Cause(ctx), err)
		}
	}
}

// requestPacked sends req to node, and returns the response body. A request to this node is served
// in-process, since a node can't dial itself.
func (s *Store) requestPacked(ctx context.Context, node string, req *packedRequest) (io.ReadCloser, error) {
	if node == s.Node {
		body, w := io.Pipe()
		a := &packedAnswer{s: s, req: req, refer: neverRefer, to: bufio.NewWriterSize(w, 64<<10), flush: func() error { return nil }}
		go func() { w.CloseWithError(a.write(ctx)) }()
		return body, nil
	}

	encoded, _ := json.Marshal(req) // can't fail for this type
	request, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+node+Path+packedName, bytes.NewReader(encoded))
	if err != nil {
		return nil, err
	}

	res, err := named{s.Client.Transport, s.Node}.RoundTrip(request)
	if err != nil {
		return nil, err
	}
	if res.StatusCode != http.StatusOK {
		res.Body.Close()
		return nil, fmt.Errorf("the response was %s", res.Status)
	}
	return res.Body, nil
}

// store reads one file from a response into the cache. If the file matches its hash and size, store
// marks a as finished.
func (r *SnapshotReader) store(ctx context.Context, a *arrival, form packedForm, answer io.Reader) error {
	take := func(data io.Reader) error {
		hash, size, err := r.s.Blobs.Images.PutFile(ctx, blob.Sized(data, a.Size), a.Size)
		switch {
		case errors.Is(err, blob.ErrTooLarge):
			return catalog.ErrDamaged
		case err != nil:
			return err
		case hash != a.Hash || size != a.Size:
			r.s.Blobs.Release(hash)
			r.s.Blobs.Cache.Evict(hash)
			return catalog.ErrDamaged
		}

		r.keep(hash)
		r.s.arrivals.finish(a, errArrived)
		return nil
	}

	if form == asPlain {
		return take(&exactReader{answer, a.Size})
	}
	return catalog.Decompress(&exactReader{answer, a.Stored}, take)
}

// errBrokenOff reports a truncated response. We can't use io.ErrUnexpectedEOF, because the decoder
// would take that for a short frame.
var errBrokenOff = errors.New("the response was cut off")

// exactReader reads exactly left bytes, and returns errBrokenOff if its source ends early.
type exactReader struct {
	from io.Reader
	left int64
}

func (r *exactReader) Read(p []byte) (int, error) {
	if r.left == 0 {
		return 0, io.EOF
	}

	n, err := r.from.Read(p[:min(int64(len(p)), r.left)])
	r.left -= int64(n)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		err = errBrokenOff
	}
	if r.left == 0 {
		return n, nil
	}
	return n, err
}

// watchedReader detects a stalled sender: the silence timer fires if a Read blocks for longer than
// patience.
type watchedReader struct {
	from     io.Reader
	silence  *time.Timer
	patience time.Duration
}

func (r *watchedReader) Read(p []byte) (int, error) {
	r.silence.Reset(r.patience)
	defer r.silence.Stop()
	return r.from.Read(p)
}
