package jobs

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"

	"github.com/scagent/scagent/tasks/store/blob"
)

// This file has the leader's side of the tickets in keepers_upload.go.

// minSpreadBytes is the minimum size of a file that is copied to the other keepers while the ticket
// is still open. Doing so costs a round trip.
const minSpreadBytes = 256 << 10

// SetTicket records the ticket of a forwarded request in ctx, which must come from WithSender. The
// ticket may be empty.
func SetTicket(ctx context.Context, ticket string) {
	s := senderOf(ctx)
	s.ticket = ticket

	if _, request, _ := strings.Cut(ticket, requestSeparator); len(request) <= maxRequestBytes {
		s.request = strings.Clone(request)
	}
}

// openTicket promises the sender that the job won't be accepted until endUpload has succeeded.
func (s *sender) openTicket(ctx context.Context) error {
	if s.ticket == "" || s.ticketIsOpen {
		return nil
	}

	s.ticketIsOpen = true // even after an error, since the sender may have received the request
	return s.callTicket(ctx, http.MethodPut)
}

func (s *sender) callTicket(ctx context.Context, method string) error {
	if err := s.peers.Call(ctx, method, s.node, UploadPath+url.PathEscape(s.ticket), nil, nil); err != nil {
		return notAccepted("the keepers' leader can't reach this host: " + err.Error())
	}
	return nil
}

// endUpload closes the request's ticket, if it has one, and keeps later files from reopening it. It
// must succeed before a job is accepted.
func endUpload(ctx context.Context) error {
	s := senderOf(ctx)
	if s == nil {
		return nil
	}
	if !s.ticketIsOpen {
		s.ticket = ""
		return nil
	}

	for _, hash := range s.large {
		err := s.spread(hash)
		if errors.Is(err, blob.ErrFull) { // the master will free up space, or report the error
			break
		}
		if err != nil {
			return notAccepted(err.Error())
		}
	}

	if err := s.callTicket(ctx, http.MethodDelete); err != nil {
		return err
	}
	s.ticket = ""
	s.ticketIsOpen = false
	return nil
}

// noteCopied records a blob that was copied from the sender, so that endUpload passes it on to the
// other keepers if it is large.
func (s *sender) noteCopied(hash string, size int64) {
	if s.spread != nil && size >= minSpreadBytes {
		s.large = append(s.large, hash)
	}
}
