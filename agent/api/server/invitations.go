package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
)

// invitationLister has the further methods of a Backend that stores invitations. Backend is released API and
// cannot grow.
type invitationLister interface {
	Invitations() ([]schema.OpenInvitation, error)
	WithdrawInvitation(id string) (schema.OpenInvitation, error)
}

func (h *handler) invitations(w http.ResponseWriter, r *http.Request) error {
	b, ok := h.b.(invitationLister)
	if !ok {
		return notFound(r)
	}

	list, err := b.Invitations()
	return answer(w, list, err)
}

func (h *handler) withdrawInvitation(w http.ResponseWriter, r *http.Request) error {
	if err := noBody(r); err != nil {
		return err
	}

	b, ok := h.b.(invitationLister)
	if !ok {
		return notFound(r)
	}

	withdrawn, err := b.WithdrawInvitation(r.PathValue("id"))
	return answer(w, withdrawn, err)
}
