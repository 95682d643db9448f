package jobs

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"time"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/internal/content"
	"github.com/scagent/scagent/tasks/store/blob"
)

// The caller of an operation is USER@HOST, see tasks.Options.Owner. The agent that receives a request from a client names
// the caller, and passes the name on with the request. Other nodes cannot check it.

// Headers of requests to other nodes. Names are escaped as in a query.
const (
	AskerHeader  = "Scagent-Node" // the id of the node that asks
	UserHeader   = "Scagent-User"
	CallerHeader = "Scagent-Caller"

	FirstHostHeader = "Scagent-First-Host" // an older leader ignores it, and then only reuses less
)

// Caller has the values for the fields of tasks.Options with these names.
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

// addTo names the caller in the header of a request to another node.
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
	fetched    []string // hashes

	ticket       string // see keepers_upload.go; empty: the request has none, or it is closed
	ticketIsOpen bool
	request      string                  // see tasks.Options.Request
	spread       func(hash string) error // Owners.Spread
	large        []string                // the fetched blobs that endUpload spreads
}

// User implements schema.Caller.
func (s *sender) User() string { return s.user }

type senderKey struct{}

// WithSender returns the context of a request that a node has forwarded to the member pool for a user. Operations then copy
// missing contents from that node to blobs, the store of b. The caller calls done after the operation.
func (o *Owners) WithSender(ctx context.Context, node, user string, b Dropper, blobs *blob.Store) (_ context.Context, done func()) {
	s := &sender{node: node, user: user, peers: o.Pool, blobs: blobs, spread: o.Spread}
	done = func() {
		for _, hash := range s.fetched { // accepted tasks hold them
			blobs.Release(hash)
			b.DropBlob(hash)
		}
	}
	return schema.WithUser(context.WithValue(ctx, senderKey{}, s), s), done
}

type deadlineKey struct{}

// WithDeadlineOf returns ctx with a record of the deadline of caller, if that has one. ctx itself doesn't expire.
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

// copyBlob copies a content of the sender to the store of the member pool.
func (s *sender) copyBlob(ctx context.Context, hash string) error {
	if err := s.openTicket(ctx); err != nil {
		return err
	}

	err := s.blobs.Pull(ctx, s.peers.Origin(s.node, content.Path), hash, content.MaxBytes)
	if isConnectionLost(err) { // the ticket is open, so the sender repeats its request
		return notAccepted(uploadBroken)
	}
	if err != nil {
		return err
	}

	s.blobs.Hold(hash) // it has just arrived; the other files may take longer than blob.Grace
	s.fetched = append(s.fetched, hash)
	return nil
}

// isConnectionLost reports whether a transfer has failed on the way. It is cancelled when gossip reports its sender as failed.
func isConnectionLost(err error) bool {
	var ofRequest *url.Error
	var ofSocket *net.OpError
	return errors.As(err, &ofRequest) || errors.As(err, &ofSocket) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, context.Canceled)
}
