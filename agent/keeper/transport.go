package keeper

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"crypto/subtle"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	protoio "github.com/gogo/protobuf/io"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/blob"
)

// Path is the prefix of the routes of Keeper.Handler.
const Path = "/scagent/v1/keep/"

const (
	// proofHeader proves that the sender is a keeper of the same pool and epoch.
	proofHeader = "Scagent-Keeper"
	// maxFrameBytes bounds a message. It is above the largest write of a journal.
	maxFrameBytes = 80 << 20
	// maxJSONBytes bounds the other requests and answers.
	maxJSONBytes = 64 << 10
	// maxQueuedMessages is how many messages wait for one keeper. Further ones are dropped, and Raft repeats them.
	maxQueuedMessages = 1024
	// sendTimeout and slowestLink, in bytes a second, give the time that messages may take.
	sendTimeout = 2 * time.Second
	slowestLink = 100 << 10
)

var errNoKeeper = errors.New("it is no keeper of this pool")

// Handler serves other nodes. The caller must let only those through that may submit.
func (k *Keeper) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+Path+"status", withJSON(k.serveStatus))
	mux.Handle("POST "+Path+"change", withJSON(k.serveChange))
	mux.Handle("POST "+Path+"assign", withJSON(k.serveAssign))
	mux.Handle("POST "+Path+"messages", k.forKeepers((*replica).serveMessages))
	mux.Handle("POST "+Path+"copy", k.forKeepers((*replica).serveCopy))
	mux.Handle("POST "+Path+"files/{hash}", k.forKeepers(func(r *replica, _ http.ResponseWriter, req *http.Request) error {
		return r.fetch(k.cfg.Sender(req), req.PathValue("hash"))
	}))
	mux.Handle("GET "+Path+"files/{hash}", k.forKeepers((*replica).serveFile))
	return mux
}

// withJSON returns the handler of a route whose request and answer are JSON.
func withJSON[In, Out any](f func(context.Context, In) (Out, error)) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		var in In
		var out Out
		err := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxJSONBytes)).Decode(&in)
		if err == nil {
			out, err = f(req.Context(), in)
		}
		if err != nil {
			writeError(w, err)
			return
		}
		json.NewEncoder(w).Encode(out) // an error means that the client is gone
	}
}

// forKeepers returns the handler of a route that only the other keepers may call.
func (k *Keeper) forKeepers(f func(*replica, http.ResponseWriter, *http.Request) error) http.HandlerFunc {
	return func(w http.ResponseWriter, req *http.Request) {
		err := errNoKeeper
		if r := k.replica.Load(); r != nil && subtle.ConstantTimeCompare([]byte(req.Header.Get(proofHeader)), []byte(r.proof())) == 1 {
			err = f(r, w, req)
		}
		if err != nil {
			writeError(w, err)
		}
	}
}

// proof returns the value of proofHeader.
func (id *identity) proof() string {
	return fmt.Sprintf("%x", sha256.Sum256(binary.BigEndian.AppendUint64(bytes.Clone(id.Key), id.Epoch)))
}

// statuses has the errors that callers tell apart.
var statuses = map[int]error{http.StatusGone: blob.ErrNotFound, http.StatusInsufficientStorage: blob.ErrFull, http.StatusForbidden: errNoKeeper}

func writeError(w http.ResponseWriter, err error) {
	status := http.StatusConflict
	for s, sentinel := range statuses {
		if errors.Is(err, sentinel) {
			status = s
		}
	}
	http.Error(w, err.Error(), status)
}

// remoteError is the answer of another node.
type remoteError struct {
	text   string
	status int
}

func (e *remoteError) Error() string { return e.text }
func (e *remoteError) Unwrap() error { return statuses[e.status] }

// request sends a request to a node. Its error includes answers that are no success.
func (k *Keeper) request(ctx context.Context, method, node, route string, body io.Reader) (*http.Response, error) {
	req, err := http.NewRequestWithContext(ctx, method, "http://"+node+Path+route, body)
	if err != nil {
		return nil, err
	}
	if r := k.replica.Load(); r != nil && route != "status" && route != "change" && route != "assign" { // these go to any host
		req.Header.Set(proofHeader, r.proof())
	}
	res, err := k.cfg.Transport.RoundTrip(req)
	if err != nil || res.StatusCode == http.StatusOK {
		return res, err
	}
	defer res.Body.Close()
	text, _ := io.ReadAll(io.LimitReader(res.Body, 1000)) // a part will do
	return nil, &remoteError{tasks.Clean(cmp.Or(strings.TrimSpace(string(text)), res.Status)), res.StatusCode}
}

// call posts a body, which is an io.Reader, nil or a value for JSON. It decodes the answer unless out is nil.
func (k *Keeper) call(ctx context.Context, node, route string, in, out any) error {
	body, isReader := in.(io.Reader)
	if !isReader && in != nil {
		b, _ := json.Marshal(in) // cannot fail for these types
		body = bytes.NewReader(b)
	}
	res, err := k.request(ctx, http.MethodPost, node, route, body)
	if err != nil {
		return err
	}
	defer res.Body.Close()
	b, err := io.ReadAll(io.LimitReader(res.Body, maxJSONBytes))
	if err != nil || out == nil {
		return err
	}
	return json.Unmarshal(b, out)
}

// A body with messages or a copy is a sequence of frames: a uvarint, and that many bytes of a protocol buffer.

// send queues a message of Raft.
func (r *replica) send(m raftpb.Message) {
	st := r.current()
	node := cmp.Or(st.member(m.To).Node, r.senders[m.To])
	switch {
	case node == "" || node == r.cfg.Self.Node: // a former replica of this host
		return
	case m.Type == raftpb.MsgSnap:
		r.wg.Go(func() { r.sendCopy(node, m) })
		return
	case r.peers[node] == nil:
		queue := make(chan raftpb.Message, maxQueuedMessages)
		r.peers[node] = queue
		r.wg.Go(func() { r.deliver(node, queue) })
	}
	select {
	case r.peers[node] <- m:
	default:
	}
}

// deliver sends the messages for a node, those that have queued up in one request.
func (r *replica) deliver(node string, queue chan raftpb.Message) {
	for {
		var m raftpb.Message
		select {
		case m = <-queue:
		case <-r.ctx.Done():
			return
		}
		var body bytes.Buffer
		frames := protoio.NewDelimitedWriter(&body)
		frames.WriteMsg(&m) // messages of Raft always marshal
		for len(queue) > 0 && body.Len() < maxEntryBytes {
			m = <-queue
			frames.WriteMsg(&m)
		}
		ctx, cancel := context.WithTimeout(r.ctx, sendTimeout+time.Duration(body.Len())*time.Second/slowestLink)
		err := r.call(ctx, node, "messages", &body, nil)
		cancel()
		if err != nil {
			r.post(func() { r.node.ReportUnreachable(m.To) })
		}
	}
}

func (r *replica) serveMessages(_ http.ResponseWriter, req *http.Request) error {
	node, frames := r.cfg.Sender(req), protoio.NewDelimitedReader(req.Body, maxFrameBytes)
	for {
		var m raftpb.Message
		switch err := frames.ReadMsg(&m); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case m.Type != raftpb.MsgSnap: // that needs its records, see serveCopy
			r.post(func() { r.step(node, m) })
		}
	}
}

func (r *replica) serveFile(w http.ResponseWriter, req *http.Request) error {
	f, _, err := r.files.store.Get(req.PathValue("hash"))
	if err != nil {
		return err
	}
	defer f.Close()
	io.Copy(w, f) // the receiver compares the hash
	return nil
}
