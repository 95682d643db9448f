package keeper

import (
	"bufio"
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
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/encoding/protodelim"
	"google.golang.org/protobuf/proto"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/agent/internal/jobs"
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
	// maxJSONBytes limits the size of a request with a JSON body.
	maxJSONBytes = 64 << 10
	// silenceLimit is how long to wait for the next bytes of a request with messages or a copy,
	// plus an allowance for latency. A keeper can't vote while it is waiting for a copy.
	silenceLimit = 5 * time.Second
	// busyLimit is how long a message waits for room in the queue of the replica. It is below sendTimeout, so that the
	// sender gets an answer and keeps its connection.
	busyLimit = sendTimeout / 2
)

var errNoKeeper = &api.Error{Code: api.CodeCannotKeep, Message: "it is not a keeper of this pool", Status: http.StatusForbidden}

var errBusy = &api.Error{Code: api.CodeCannotKeep, Message: "this keeper is busy", Status: http.StatusServiceUnavailable}

// Handler returns the handler for requests from other nodes. The caller must admit only nodes that
// may submit jobs.
//
// # Routes
//
// These routes are below /scagent/v1/keep/. Errors have the same form as in the HTTP API.
//
//   - POST status returns the newest format that the host supports, its free space and, on a
//     keeper, the state of its replica.
//   - POST change sends the leader the wanted keepers and their limits.
//   - POST assign comes from the leader. It tells the host to start an empty replica with the given
//     Raft ID and key, or to give up its replica if the ID is 0.
//   - POST messages carries Raft messages (raftpb.Message), each preceded by its length as a
//     uvarint. Entries are sent in separate requests, so other messages may overtake them.
//   - POST copy carries a snapshot message followed by all records, with the same framing (see
//     copy.go).
//   - GET files/SHA256 returns one of the replica's files, or 507 if it is larger than the header
//     Scagent-Room allows.
//   - POST files/SHA256 tells the keeper to fetch that file from the caller.
//   - GET files/SHA256/outline and …/files, and POST …/ranges and …/filechunks, return
//     parts of a file, as for blobs (see content.Store.ServeHTTP).
//
// The first three have JSON bodies. The others require the header Scagent-Keeper. Its value is the
// hexadecimal SHA-256 of two concatenated values: the key of the keepers' node, and the time of the
// last recovery in 8 bytes (Unix milliseconds, or 0).
//
// # Routes of the keepers' node
//
// The keepers' node has its own port. There it serves the routes about a single task or run, and
// also these, all of which respond like the HTTP API:
//
//	GET   tasks, runs, ids/ID, names, storage, tasks/ID/retry, ready (like /readyz)
//	POST  tasks, batches, reusable, limits/change, tasks/ID/retry
//
// A submission or retry carries a random Scagent-Ticket. The leader calls PUT upload/TICKET on the
// sender before it copies the first file. It then accepts the job only after DELETE upload/TICKET
// has succeeded. If the request breaks between the two calls, the sender revokes the ticket, and
// repeats the request with a new one. A revoked ticket gets 404, so no job is accepted twice.
//
// The header Scagent-User gives the submitting user. In each forwarded POST, Scagent-Caller gives
// USER@HOST, which is the owner of a new job or the user who cancels one. A renamed host adds its
// original name in Scagent-First-Host. The keepers' node fetches a submission's contents from the
// caller before it responds.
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

// askHost calls one of the JSON routes that every host serves, which need no proofHeader. If node
// is this host, it calls serve directly.
func askHost[In, Out any](ctx context.Context, k *Keeper, node, route string, serve func(context.Context, In) (Out, error), in In) (out Out, err error) {
	if node == k.cfg.Self.Node {
		return serve(ctx, in)
	}
	err = jobs.Peers{Transport: k.cfg.Transport}.Call(ctx, http.MethodPost, node, Path+route, in, &out)
	return out, err
}

// call sends a request to another keeper with jobs.Peers.Call. The request is canceled if that
// keeper leaves the pool.
func (r *replica) call(ctx context.Context, method, node, route string, in, out any) error {
	ctx, cancel := r.cfg.WhilePresent(ctx, node)
	defer cancel()
	return r.keepers.Call(ctx, method, node, Path+route, in, out)
}

// writeFrame appends m to a body with messages or a copy. Such a body is a sequence of frames: a
// uvarint, and that many bytes of a protocol buffer.
func writeFrame(w io.Writer, m proto.Message) error {
	_, err := protodelim.MarshalTo(w, m)
	return err
}

// readFrame reads the next frame into m. It returns io.EOF after the last one.
func readFrame(frames *bufio.Reader, m proto.Message) error {
	return protodelim.UnmarshalOptions{MaxSize: maxFrameBytes}.UnmarshalFrom(frames, m)
}

// send queues a message of Raft.
func (r *replica) send(m *raftpb.Message) {
	st := r.current()
	node := cmp.Or(st.member(m.GetTo()).Node, r.senders[m.GetTo()])
	switch {
	case node == "" || node == r.cfg.Self.Node: // addressed to an unknown node, or to this host's former replica
		return
	case m.GetType() == raftpb.MsgSnap:
		h := r.tail.holdFor(m)
		r.wg.Go(func() { r.sendCopy(node, m, h) })
	default:
		r.laneFor(node, m).add(m)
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
	frames := bufio.NewReader(body)

	for {
		m := &raftpb.Message{}
		switch err := readFrame(frames, m); {
		case err == io.EOF:
			return nil
		case err != nil:
			return err
		case m.GetType() == raftpb.MsgSnap:
			return r.do(func() error { return r.acceptCopy(node, m, frames) })
		}

		if err := r.receive(node, m); err != nil {
			return err
		}
	}
}

// receive queues a message for Raft. It fails if the replica stays busy, as it does during a long copy.
func (r *replica) receive(node string, m *raftpb.Message) error {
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
	if b.err != nil { // setting a deadline after the body has ended would break the connection
		return 0, b.err
	}

	b.control.SetReadDeadline(time.Now().Add(b.limit)) // fails only without a connection
	n, b.err = b.body.Read(p)
	return n, b.err
}

func (r *replica) serveFile(w http.ResponseWriter, req *http.Request) error {
	f, size, err := r.files.store.Replica.GetUnrepaired(req.PathValue("hash")) // don't repair it, or two keepers could wait for each other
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
	w.Header().Set("Content-Type", "application/octet-stream")
	squeeze.Serve(w, req, func(w http.ResponseWriter) { http.ServeContent(w, req, "", time.Time{}, f) })
	return nil
}
