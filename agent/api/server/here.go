package server

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
)

// lender has the further methods of a Backend whose host runs tasks of others. Backend is released API and
// cannot grow.
type lender interface {
	TasksHere(ctx context.Context) ([]schema.HostTask, error)
	ChangeAvailability(r schema.AvailableRequest) (schema.Availability, error)
}

func (h *handler) here(w http.ResponseWriter, r *http.Request) error {
	b, ok := h.b.(lender)
	if !ok {
		return notFound(r)
	}

	list, err := b.TasksHere(r.Context())
	return answer(w, append([]schema.HostTask{}, list...), err) // never null
}

func (h *handler) setAvailable(_ *http.Request, req schema.AvailableRequest) (any, error) {
	if err := req.Check(); err != nil {
		return nil, err
	}

	if b, ok := h.b.(lender); ok {
		return b.ChangeAvailability(req)
	}
	if req.Now || req.ForSeconds != 0 {
		return nil, schema.BadRequest("this agent knows neither now nor for_seconds; want available alone")
	}
	return schema.Availability{Available: *req.Available}, h.b.SetAvailable(*req.Available)
}
