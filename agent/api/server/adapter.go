package server

import (
	"context"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/jobs"
)

// Extensions lists most of the methods that the API uses in addition to Backend, which is released
// and so can't gain methods. The agent's own backend implements all of them, but another program's
// backend may omit any part.
type Extensions interface {
	jobs.Extensions
	lender
	invitationLister
}

// Parts of Extensions.
type (
	lender interface {
		TasksHere(ctx context.Context) ([]api.HostTask, error)
		ChangeAvailability(r api.AvailableRequest) (api.Availability, error)
	}
	invitationLister interface {
		Invitations() ([]api.OpenInvitation, error)
		WithdrawInvitation(id string) (api.OpenInvitation, error)
	}
)

// fullBackend wraps a Backend for the handlers. For each extension that the Backend doesn't
// implement, it supplies a default or returns an error.
type fullBackend struct {
	Backend

	// These are nil if the Backend doesn't implement them.
	lender  lender
	inviter invitationLister
}

func adaptBackend(b Backend) fullBackend {
	full := fullBackend{Backend: b}
	full.lender, _ = b.(lender)
	full.inviter, _ = b.(invitationLister)
	return full
}

func (b fullBackend) tasksHere(r *http.Request) ([]api.HostTask, error) {
	if b.lender == nil {
		return nil, notFound(r)
	}
	return b.lender.TasksHere(r.Context())
}

func (b fullBackend) changeAvailability(req api.AvailableRequest) (none api.Availability, _ error) {
	if b.lender != nil {
		return b.lender.ChangeAvailability(req)
	}

	if req.Now || req.ForSeconds != 0 {
		return none, api.BadRequest("this agent doesn't support now or for_seconds; hint: send only available")
	}
	return api.Availability{Available: *req.Available}, b.SetAvailable(*req.Available)
}

func (b fullBackend) invitations(r *http.Request) ([]api.OpenInvitation, error) {
	if b.inviter == nil {
		return nil, notFound(r)
	}
	return b.inviter.Invitations()
}

func (b fullBackend) withdrawInvitation(r *http.Request, id string) (none api.OpenInvitation, _ error) {
	if b.inviter == nil {
		return none, notFound(r)
	}
	return b.inviter.WithdrawInvitation(id)
}
