package jobs

import (
	"bytes"
	"cmp"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"errors"
	"net/http"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks/store/blob"
)

// A submission may be resent to the keepers' next leader only if the previous leader can't have
// accepted it. To know that, the sender attaches a ticket to the request. Before a leader copies
// the first file, it opens the ticket at the sender. It then accepts the job only after the sender
// has allowed it to close the ticket. If a request fails while its ticket is open, the sender
// revokes the ticket and repeats the request.
//
// All the tickets for one new job end in the same request id, which the leader stores with the job. The
// keepers use it to recognize a repeated request, so the sender repeats such a request even if the
// ticket is closed.

const (
	// UploadPath is the prefix of the URLs of tickets. PUT opens one, and DELETE closes it.
	UploadPath = "/scagent/v1/upload/"
	// TicketHeader carries the ticket of a submission or a retry.
	TicketHeader = "Scagent-Ticket"

	requestSeparator = "."
	maxRequestBytes  = 64

	// maxUploadTries is the maximum number of leaders to which one submission is sent.
	maxUploadTries = 5
)

// tickets tracks whether the ticket of each submission in progress is open.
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

// ServeTicket lets the keepers' leader open or close a ticket. It must be registered below
// UploadPath, with a path wildcard named ticket.
func (o *Owners) ServeTicket(w http.ResponseWriter, r *http.Request) {
	if valid := o.tickets.set(r.PathValue("ticket"), r.Method == http.MethodPut); !valid {
		http.Error(w, "the sender abandoned this submission", http.StatusNotFound)
	}
}

type sendFunc = func(context.Context) (*http.Response, error)

// uploadNew calls send to submit a new job to the keepers, and retries if their leader is lost.
// Unlike upload, it retries even when the lost leader may have accepted the job, because the keepers
// recognize the repeated request.
func (o *Owners) uploadNew(ctx context.Context, send sendFunc) (res *http.Response, err error) {
	if o.Keeping == nil { // without a ticket, the request has no id
		return send(ctx)
	}

	request := rand.Text()
	var uncertain error // the error of the first try that may have stored the job

	for range maxUploadTries {
		res, err = o.uploadAs(ctx, request, send)
		if !mayBeStored(err) || ctx.Err() != nil {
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

// mayBeStored reports whether err means that the leader was lost at a point where it may already
// have accepted the job.
func mayBeStored(err error) bool {
	var e *api.Error
	if !errors.As(err, &e) || e.NotAccepted {
		return false
	}
	return e.Code == api.CodeNoMajority || e.Code == api.CodeClosing
}

// upload calls send to submit a job to the keepers. It calls send again if their leader is lost
// while it is still copying the job's files.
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
	return &api.Error{
		Code:        api.CodeNoMajority,
		Message:     "the job was not accepted: " + why,
		Status:      http.StatusServiceUnavailable,
		NotAccepted: true,
	}
}

// isLeaderLost reports whether a request has failed because the leader is gone, has resigned, or cannot reach this node.
func isLeaderLost(err error) bool {
	var e *api.Error
	return errors.As(err, &e) && e.Status == http.StatusServiceUnavailable
}

// heldBlobs keeps the contents of a submission on this node, however long the keepers take to copy them.
type heldBlobs struct {
	store *blob.Store // if nil, nothing is held

	mu     sync.Mutex
	hashes map[string]bool // nil after release
}

func (o *Owners) newHeldBlobs() *heldBlobs {
	return &heldBlobs{store: o.Blobs, hashes: map[string]bool{}}
}

// holdNamed holds every blob whose hash appears in the JSON text. It scans the text instead of
// parsing it, because a batch may have millions of tasks.
func (h *heldBlobs) holdNamed(text []byte) {
	const hashLength = 2 * sha256.Size

	for {
		_, text, _ = bytes.Cut(text, []byte(`blob":`)) // the name of a field that refers to a blob ends in "blob"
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
	if err := h.store.Hold(hash); err == nil { // if the blob is missing, the keepers report it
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
