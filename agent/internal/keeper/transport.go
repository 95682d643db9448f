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
	"strconv"
	"time"

	protoio "github.com/gogo/protobuf/io"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/squeeze"
)

// Path is the prefix of the routes of Keeper.Handler.
const Path = "/scagent/v1/keep/"

const (
	// proofHeader proves that the sender is a keeper of the same pool and epoch.
	proofHeader = "Scagent-Keeper"
	// maxFrameBytes bounds a message. It is above the largest write of a journal.
	maxFrameBytes = 80 << 20
	// maxJSONBytes bounds the other requests.
	maxJSONBytes = 64 << 10
	// silenceLimit bounds the wait for the next bytes of messages or of a copy, apart from the distance. The receiver of a
	// copy cannot vote meanwhile.
	silenceLimit = 5 * time.Second
	// busyLimit is how long a message waits for room in the queue of the replica. It is below sendTimeout, so that the
	// sender gets an answer and keeps its connection.
	busyLimit = sendTimeout / 2
)

var errNoKeeper = &api.Error{Code: api.CodeCannotKeep, Message: "it is not a keeper of this pool", Status: http.StatusForbidden}

var errBusy = &api.Error{Code: api.CodeCannotKeep, Message: "this keeper is busy", Status: http.StatusServiceUnavailable}

// Handler serves other nodes. The caller must let only those through that may submit.
func (k *Keeper) Handler() http.Handler {
	mux := http.NewServeMux()
	mux.Handle("POST "+Path+"status", withJSON(k.serveStatus))
	mux.Handle("POST "+Path+"change", withJSON(k.serveChange))
	mux.Handle("POST "+Path+"assign", withJSON(k.serveAssign))
	mux.Handle("POST "+Path+"messages", k.forKeepers((*replica).serveMessages))
	mux.Handle("POST "+Path+"copy", k.forKeepers((*replica).serveMessages))
	mux.Handle("POST "+Path+"files/{hash}", k.forKeepers(func(r *replica, _ http.ResponseWriter, req *http.Request) error {
		return r.fetch(k.cfg.Sender(req), req.PathValue("hash"))
	}))
	mux.Handle("GET "+Path+"files/{hash}", k.forKeepers((*replica).serveFile))
	mux.Handle(Path+"files/{hash}/{ending}", k.forKeepers((*replica).serveChunks))
	return mux
}

// withJSON returns the handler of a route whose request and answer are JSON.
func withJSON[In, Out any](f func(context.Context, In) (Out, error)) server.Func {
	return func(w http.ResponseWriter, req *http.Request) error {
		var in In
		if err := json.NewDecoder(http.MaxBytesReader(w, req.Body, maxJSONBytes)).Decode(&in); err != nil {
			return err
		}

		out, err := f(req.Context(), in)
		if err == nil {
			json.NewEncoder(w).Encode(out) // an error means that the client is gone
		}
		return err
	}
}

// forKeepers returns the handler of a route that only the other keepers may call.
func (k *Keeper) forKeepers(f func(*replica, http.ResponseWriter, *http.Request) error) server.Func {
	return func(w http.ResponseWriter, req *http.Request) error {
		r := k.replica.Load()
		if r == nil || subtle.ConstantTimeCompare([]byte(req.Header.Get(proofHeader)), []byte(r.proof())) != 1 {
			return errNoKeeper
		}
		return f(r, w, req)
	}
}

// proof returns the value of proofHeader.
func (id *identity) proof() string {
	return fmt.Sprintf("%x", sha256.Sum256(binary.BigEndian.AppendUint64(bytes.Clone(id.Key), id.Epoch)))
}

// askHost posts to a route that any host serves, and sends no proof. For this host it calls serve.
func askHost[In, Out any](ctx context.Context, k *Keeper, node, route string, serve func(context.Context, In) (Out, error), in In) (out Out, err error) {
	if node == k.cfg.Self.Node {
		return serve(ctx, in)
	}
	err = server.Peers{Transport: k.cfg.Transport}.Call(ctx, http.MethodPost, node, Path+route, in, &out)
	return out, err
}

// call sends a request to another keeper, see server.Peers.Call. It ends when that leaves the pool.
func (r *replica) call(ctx context.Context, method, node, route string, in, out any) error {
	ctx, cancel := r.cfg.WhilePresent(ctx, node)
	defer cancel()
	return r.keepers.Call(ctx, method, node, Path+route, in, out)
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
		h := r.tail.holdFor(&m)
		r.wg.Go(func() { r.sendCopy(node, m, h) })
	default:
		r.laneFor(node, &m).add(m)
	}
}

func (r *replica) serveMessages(w http.ResponseWriter, req *http.Request) error {
	if err := r.checkBacklog(); err != nil {
		return err
	}

	node := r.cfg.Sender(req)
	body := &steadyBody{
		body:    req.Body,
		control: http.NewResponseController(w),
		limit:   silenceLimit + r.travelTime(node),
	}
	frames := protoio.NewDelimitedReader(body, maxFrameBytes)

	for {
		var m raftpb.Message
		switch err := frames.ReadMsg(&m); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case m.Type == raftpb.MsgSnap:
			return r.do(func() error { return r.acceptCopy(node, m, frames) })
		}

		if err := r.receive(node, m); err != nil {
			return err
		}
	}
}

// receive queues a message for Raft. It fails if the replica stays busy, as it does during a long copy.
func (r *replica) receive(node string, m raftpb.Message) error {
	select {
	case r.work <- func() { r.step(node, m) }:
		return nil
	case <-r.ctx.Done():
		return nil // the status reports why
	case <-time.After(busyLimit):
		return errBusy
	}
}

// steadyBody is the body of a request that may take any time, as long as bytes keep arriving.
type steadyBody struct {
	body    io.Reader
	control *http.ResponseController
	limit   time.Duration // for each read
	err     error         // of the last read
}

func (b *steadyBody) Read(p []byte) (n int, err error) {
	if b.err != nil { // a deadline after the end of the body would end the connection
		return 0, b.err
	}

	b.control.SetReadDeadline(time.Now().Add(b.limit)) // fails only without a connection
	n, b.err = b.body.Read(p)
	return n, b.err
}

func (r *replica) serveFile(w http.ResponseWriter, req *http.Request) error {
	f, size, err := r.files.store.GetUnrepaired(req.PathValue("hash")) // two keepers must not wait for each other
	if errors.Is(err, blob.ErrCorrupt) || errors.Is(err, blob.ErrDamaged) {
		return fmt.Errorf("%w: its copy is damaged", blob.ErrNotFound)
	}
	if err != nil {
		return err
	}
	defer f.Close()

	if err := checkRoom(req, size); err != nil {
		return err
	}

	// The receiver compares the hash.
	w.Header().Set("Content-Length", strconv.FormatInt(size, 10))
	squeeze.Serve(w, req, func(w http.ResponseWriter) { io.CopyN(w, f, size) })
	return nil
}
