package jobs

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/tasks/store/blob"
)

// The caller of an operation is identified as USER@HOST, like tasks.Options.Owner. The agent that
// receives a request from a client determines the caller, and forwards that name with the request.
// Other nodes can't verify it.

// These headers are sent with requests to other nodes. Names in them are query-escaped.
const (
	AskerHeader  = "Scagent-Node" // the id of the node that asks
	UserHeader   = "Scagent-User"
	CallerHeader = "Scagent-Caller"

	FirstHostHeader = "Scagent-First-Host"
)

// Caller identifies who is performing an operation. Its fields mean the same as tasks.Options.Owner
// and FirstHost.
type Caller struct{ Owner, FirstHost string }

type callerKey struct{}

// WithCaller returns a context whose caller is the result of find. Few operations need it, so it is computed on demand.
func WithCaller(ctx context.Context, find func() Caller) context.Context {
	return context.WithValue(ctx, callerKey{}, find)
}

// CallerOf returns the caller of the request with this context, or "" if the caller is unknown.
func CallerOf(ctx context.Context) string { return findCaller(ctx).Owner }

func findCaller(ctx context.Context) Caller {
	if find, ok := ctx.Value(callerKey{}).(func() Caller); ok {
		return find()
	}
	return Caller{}
}

// addTo sets the headers that identify c on a request to another node.
func (c Caller) addTo(h http.Header) {
	h.Set(CallerHeader, url.QueryEscape(c.Owner))
	if c.FirstHost != "" {
		h.Set(FirstHostHeader, url.QueryEscape(c.FirstHost))
	}
}

// sender is the node that has forwarded a submission.
type sender struct {
	node, user string
	peers      Peers
	blobs      *blob.Store
	fetched    []string // hashes of the blobs copied from the sender

	ticket       string // empty if there is none, or once closed; see keepers_upload.go
	ticketIsOpen bool
	request      string                  // the value for tasks.Options.Request
	spread       func(hash string) error // Owners.Spread
	large        []string                // fetched blobs that endUpload copies to the other keepers
}

// User implements api.Caller.
func (s *sender) User() string { return s.user }

type senderKey struct{}

// WithSender returns the context for a request that node has forwarded to the keepers on behalf of
// user. Operations with this context copy any missing contents from node into blobs, which must be
// b's store. Call done after the operation.
func (o *Owners) WithSender(ctx context.Context, node, user string, b Backend, blobs *blob.Store) (_ context.Context, done func()) {
	s := &sender{node: node, user: user, peers: o.Pool, blobs: blobs, spread: o.Spread}
	done = func() {
		for _, hash := range s.fetched { // any accepted tasks hold these blobs themselves
			blobs.Release(hash)
			b.DropBlob(hash)
		}
	}
	return api.WithUser(context.WithValue(ctx, senderKey{}, s), s), done
}

type deadlineKey struct{}

// WithDeadlineOf returns a copy of ctx that records the deadline of caller, if it has one. The
// returned context doesn't expire at that deadline.
func WithDeadlineOf(ctx, caller context.Context) context.Context {
	if deadline, found := caller.Deadline(); found {
		return context.WithValue(ctx, deadlineKey{}, deadline)
	}
	return ctx
}

// deadlineOf returns the time at which the caller stops waiting, or the zero time.
func deadlineOf(ctx context.Context) time.Time {
	if deadline, found := ctx.Value(deadlineKey{}).(time.Time); found {
		return deadline
	}

	deadline, _ := ctx.Deadline()
	return deadline
}

// senderOf returns the sender of a forwarded submission, or nil.
func senderOf(ctx context.Context) *sender {
	s, _ := ctx.Value(senderKey{}).(*sender)
	return s
}

// copyBlob copies a blob from the sender into the keepers' store.
func (s *sender) copyBlob(ctx context.Context, hash string, kin blob.Kin) error {
	if err := s.openTicket(ctx); err != nil {
		return err
	}

	request := s.peers.Request(s.node, content.Path, hash, content.MaxBytes)
	request.Kin = kin
	_, err := s.blobs.Download(ctx, request) // the blob is held, because copying the other files may take longer than blob.Grace
	if isConnectionLost(err) {               // the ticket is open, so the sender repeats its request
		return notAccepted(uploadBroken)
	}
	if err != nil {
		return err
	}

	s.fetched = append(s.fetched, hash)
	return nil
}

// isConnectionLost reports whether a transfer failed because of the network. That includes
// cancellation, since a transfer is canceled when gossip reports that its sender has failed.
func isConnectionLost(err error) bool {
	var ofRequest *url.Error
	var ofSocket *net.OpError
	return errors.As(err, &ofRequest) || errors.As(err, &ofSocket) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.Canceled)
}
