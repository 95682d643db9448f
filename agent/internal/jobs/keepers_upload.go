package jobs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/http"
	"slices"
	"sync"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/store/release"
)

// A submission may only go to the next leader of the keepers if the last one cannot have accepted it. So the request has a
// ticket. Before a leader copies the first file, it opens the ticket at the sender. It then accepts the job only after the
// sender has let it close the ticket. The sender repeats a request whose ticket is open, and revokes the ticket first.
// Older leaders open no ticket.
//
// All tickets of a new job end with the same text, which leaders from release 7 on store with it. They know the repetition by
// that, so they get it also if the ticket is closed.

const (
	// UploadPath is the prefix of the URLs of tickets. PUT opens one, and DELETE closes it.
	UploadPath = "/scagent/v1/upload/"
	// TicketHeader has the ticket of a submission or a retry.
	TicketHeader = "Scagent-Ticket"

	requestSeparator = "."
	maxRequestBytes  = 64

	// maxUploadTries is how many leaders get one submission.
	maxUploadTries = 5
)

// tickets has the tickets of the requests in progress.
type tickets struct {
	mu     sync.Mutex
	isOpen map[string]bool
}

type ticketKey struct{}

func (ts *tickets) issue(request string) string {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	if ts.isOpen == nil {
		ts.isOpen = map[string]bool{}
	}
	ticket := rand.Text() + requestSeparator + request
	ts.isOpen[ticket] = false
	return ticket
}

// set opens or closes a ticket, unless it was revoked.
func (ts *tickets) set(ticket string, open bool) (valid bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	if _, valid = ts.isOpen[ticket]; valid {
		ts.isOpen[ticket] = open
	}
	return valid
}

func (ts *tickets) revoke(ticket string) (wasOpen bool) {
	ts.mu.Lock()
	defer ts.mu.Unlock()

	wasOpen = ts.isOpen[ticket]
	delete(ts.isOpen, ticket)
	return wasOpen
}

// ServeTicket answers the leader of the keepers, below UploadPath. The route has the wildcard ticket.
func (o *Owners) ServeTicket(w http.ResponseWriter, r *http.Request) {
	if valid := o.tickets.set(r.PathValue("ticket"), r.Method == http.MethodPut); !valid {
		http.Error(w, "the sender abandoned this submission", http.StatusNotFound)
	}
}

type sendFunc = func(context.Context) (*http.Response, error)

// uploadNew is upload for a new job. It also outlasts a leader that may have accepted the job.
func (o *Owners) uploadNew(ctx context.Context, pool string, send sendFunc) (res *http.Response, err error) {
	request := rand.Text()
	var uncertain error // of the first try that may have stored the job

	for range maxUploadTries {
		knewRequests := true
		res, err = o.uploadAs(ctx, request, func(ctx context.Context) (*http.Response, error) {
			if knewRequests = o.knowsRequests(pool); !knewRequests && uncertain != nil {
				return nil, uncertain
			}
			return send(ctx)
		})

		if !knewRequests || !mayBeStored(err) || ctx.Err() != nil {
			break
		}

		uncertain = cmp.Or(uncertain, err)
		if _, err := o.awaitPool(ctx); err != nil {
			break
		}
	}

	if err != nil {
		return nil, cmp.Or(uncertain, err)
	}
	return res, nil
}

// knowsRequests reports whether the leader and all that could follow it know a repeated request.
func (o *Owners) knowsRequests(pool string) bool {
	return o.Keeping != nil && !slices.ContainsFunc(o.Members(), func(m membership.Member) bool {
		return (m.ID == pool || m.Traits.Has(membership.Keeper)) && !ReleaseOf(&m).Has(release.RepeatedRequests)
	})
}

// mayBeStored reports whether the leader was lost at a time when it could accept the job.
func mayBeStored(err error) bool {
	var e *schema.Error
	if !errors.As(err, &e) || e.NotAccepted {
		return false
	}
	return e.Code == schema.CodeNoMajority || e.Code == schema.CodeClosing
}

// upload calls send, which submits a job to the keepers. It calls it again if their leader is lost while the files travel.
func (o *Owners) upload(ctx context.Context, send sendFunc) (*http.Response, error) {
	return o.uploadAs(ctx, "", send)
}

func (o *Owners) uploadAs(ctx context.Context, request string, send sendFunc) (*http.Response, error) {
	if o.Keeping == nil { // this node does not serve UploadPath
		return send(ctx)
	}

	for range maxUploadTries {
		ticket := o.tickets.issue(request)
		res, err := send(context.WithValue(ctx, ticketKey{}, ticket))

		wasOpen := o.tickets.revoke(ticket)
		if !wasOpen || !isLeaderLost(err) || ctx.Err() != nil {
			return res, err
		}

		if _, err := o.awaitPool(ctx); err != nil {
			return nil, notAccepted(err.Error())
		}
	}
	return nil, notAccepted(uploadBroken)
}

const uploadBroken = "lost the connection to the keepers' leader during the upload; hint: submit the job again"

func notAccepted(why string) error {
	return &schema.Error{
		Code:        schema.CodeNoMajority,
		Message:     "the job was not accepted: " + why,
		Status:      http.StatusServiceUnavailable,
		NotAccepted: true,
	}
}

// isLeaderLost reports whether a request has failed because the leader is gone, has resigned, or cannot reach this node.
func isLeaderLost(err error) bool {
	var e *schema.Error
	return errors.As(err, &e) && e.Status == http.StatusServiceUnavailable
}

// heldBlobs keeps the contents of a submission on this node, however long the keepers take to copy them.
type heldBlobs struct {
	store *blob.Store // nil: nothing is held

	mu     sync.Mutex
	hashes map[string]bool // nil after release
}

func (o *Owners) newHeldBlobs() *heldBlobs {
	return &heldBlobs{store: o.Blobs, hashes: map[string]bool{}}
}

// holdNamed holds the blobs that a text in JSON names. It does not parse the text, because a batch may have millions of tasks.
func (h *heldBlobs) holdNamed(text []byte) {
	const hashLength = 2 * sha256.Size

	for {
		_, text, _ = bytes.Cut(text, []byte(`blob":`)) // the names of all such fields end so
		text = bytes.TrimLeft(text, ` "`)
		if len(text) < hashLength {
			return
		}
		h.hold(string(text[:hashLength]))
	}
}

func (h *heldBlobs) hold(hash string) {
	h.mu.Lock()
	defer h.mu.Unlock()

	if h.store == nil || h.hashes == nil || h.hashes[hash] {
		return
	}
	if err := h.store.Hold(hash); err == nil { // the keepers report a missing blob
		h.hashes[hash] = true
	}
}

func (h *heldBlobs) release() {
	h.mu.Lock()
	defer h.mu.Unlock()

	for hash := range h.hashes {
		h.store.Release(hash)
	}
	h.hashes = nil
}
