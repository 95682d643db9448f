package server

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// Lister has the methods of Backend that list tasks and runs.
type Lister interface {
	Pager
	Tasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	NewestTasks(after tasks.ID, states []tasks.State, limit int) []tasks.Result
	Runs(limit int) []master.Summary
}

// Canceller has the methods of Backend that stop tasks.
type Canceller interface {
	Cancel(id tasks.ID, reason tasks.StopReason) (stopped int, err error)
	Drop(id tasks.ID) (dropped int, err error)
}

// sharedBackend is a Backend that tells users apart. Backend is released API and cannot grow.
type sharedBackend interface {
	OwnedBy(owner string) Lister
	CancellingAs(user string) Canceller
}

// listerFor returns the lists that a request asks for: all, or those of one owner.
func (h *handler) listerFor(r *http.Request) (Lister, error) {
	q := r.URL.Query()
	if !q.Has(schema.OwnerParameter) {
		return h.b, nil
	}

	owner := q.Get(schema.OwnerParameter)
	shared, knowsOwners := h.b.(sharedBackend)
	switch {
	case owner == "":
		return nil, schema.BadRequest("owner is empty; want USER@HOST, as in GET /v1/info")
	case !knowsOwners:
		return nil, schema.BadRequest("unknown parameter %q; this agent knows no owners", schema.OwnerParameter)
	}
	return shared.OwnedBy(owner), nil
}

// cancellerFor returns the backend that stops tasks in the name of the caller of a request.
func (h *handler) cancellerFor(r *http.Request) Canceller {
	if shared, ok := h.b.(sharedBackend); ok {
		return shared.CancellingAs(callerOf(r.Context()))
	}
	return h.b
}
