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

// minSpreadBytes is the size from which the other keepers get a file while the ticket is open. That costs a round trip.
const minSpreadBytes = 256 << 10

// SetTicket gives the request with a context of WithSender its ticket, which may be empty.
func SetTicket(ctx context.Context, ticket string) {
	s := senderOf(ctx)
	s.ticket = ticket

	if _, request, _ := strings.Cut(ticket, requestSeparator); len(request) <= maxRequestBytes {
		s.request = strings.Clone(request)
	}
}

// openTicket promises the sender that the job is not accepted before endUpload.
func (s *sender) openTicket(ctx context.Context) error {
	if s.ticket == "" || s.ticketIsOpen {
		return nil
	}

	s.ticketIsOpen = true // also after an error, because the request may have arrived
	return s.callTicket(ctx, http.MethodPut)
}

func (s *sender) callTicket(ctx context.Context, method string) error {
	if err := s.peers.Call(ctx, method, s.node, UploadPath+url.PathEscape(s.ticket), nil, nil); err != nil {
		return notAccepted("the keepers' leader can't reach this host: " + err.Error())
	}
	return nil
}

// endUpload must succeed before a job is accepted. It closes the ticket of the request, if any, and no later file opens it.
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
		if errors.Is(err, blob.ErrFull) { // the master makes room, or reports that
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

// noteCopied notes a blob that the sender has supplied.
func (s *sender) noteCopied(hash string, size int64) {
	if s.spread != nil && size >= minSpreadBytes {
		s.large = append(s.large, hash)
	}
}
