package server

import "net/http"

func (h *handler) invitations(w http.ResponseWriter, r *http.Request) error {
	list, err := h.b.Invitations()
	return answer(w, list, err)
}

func (h *handler) withdrawInvitation(w http.ResponseWriter, r *http.Request) error {
	if err := noBody(r); err != nil {
		return err
	}

	withdrawn, err := h.b.WithdrawInvitation(r.PathValue("id"))
	return answer(w, withdrawn, err)
}
