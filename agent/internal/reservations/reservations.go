// Package reservations lets a member ask a worker whose tasks have reserved its resources, such as
// its GPUs. It implements both the request and the handler.
package reservations

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/worker"
)

// Path is the route on a node's port.
const Path = "/scagent/v1/reservations"

const (
	answerTimeout  = 3 * time.Second
	maxAnswerBytes = 1 << 20
)

// Service answers requests about reservations. Its fields are constant.
type Service struct {
	Worker  *worker.Worker // nil if this node isn't a worker
	Conns   *reach.Connector
	Submits bool // this node has the right to submit
}

// ServeHTTP lists this node's reservations for another member. The router has already checked that
// the member may submit jobs.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !membercall.RefuseBrowser(w, r) {
		membercall.Answer(w, s.local())
	}
}

func (s *Service) local() []tasks.ResourceUse {
	if s.Worker == nil {
		return nil
	}
	return s.Worker.Reservations()
}

// Of returns the resources that are in use on the member with this ID.
func (s *Service) Of(ctx context.Context, id string) ([]tasks.ResourceUse, error) {
	m, isKnown := s.Conns.Pool.Member(id)
	switch {
	case !isKnown:
		return nil, &api.Error{Code: api.CodeNoMember, Status: http.StatusNotFound, Message: fmt.Sprintf("no member has the ID %.64q", id)}
	case m.Self:
		return s.local(), nil
	case !s.Submits:
		return nil, api.ErrWorkerToken
	}

	ctx, cancel := context.WithTimeout(ctx, answerTimeout)
	defer cancel()

	var uses []tasks.ResourceUse
	call := membercall.Call{Method: http.MethodGet, Node: m.ID, Path: Path, MaxAnswerBytes: maxAnswerBytes}
	switch err := call.Do(ctx, s.Conns.Client, &uses); {
	case errors.As(err, new(*membercall.StatusError)):
		return nil, &api.Error{Code: api.CodeNotFound, Status: http.StatusNotFound, Message: fmt.Sprintf("%s doesn't list its reservations: %v", m.Name, err)}
	case err != nil:
		return nil, &api.Error{Code: api.CodeTimeout, Status: http.StatusGatewayTimeout, Message: fmt.Sprintf("can't ask %s: %v", m.Name, err)}
	}
	return uses, nil
}
