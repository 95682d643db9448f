package server

import (
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
)

// changeData merges a change into the data of this node.
func (h *handler) changeData(w http.ResponseWriter, r *http.Request) error {
	var change api.DataChange
	if err := h.decode(w, r, maxDataBody, &change); err != nil {
		return err
	}
	return answer(w, struct{}{}, h.b.ChangeData(change))
}

// changeHosts applies one operation to several hosts, and answers when all of them have finished.
func (h *handler) changeHosts(w http.ResponseWriter, r *http.Request) error {
	var req api.HostsRequest
	if err := h.decode(w, r, maxDataBody, &req); err != nil {
		return err
	}
	if len(req.On) == 0 {
		return api.BadRequest("on is missing: expected a list of host names")
	}
	if err := req.Change.Check(); err != nil {
		return err
	}

	http.NewResponseController(w).SetWriteDeadline(time.Time{}) // draining takes as long as the tasks
	outcomes, err := h.b.ChangeHosts(r.Context(), req)
	return answer(w, outcomes, err)
}
