package agent

import (
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/agent/internal/session"
	"github.com/scagent/scagent/tasks"
)

func (a *Agent) sessionService() *session.Service {
	return &session.Service{
		Name:     a.name,
		Jobs:     a.service,
		Conns:    a.conns,
		Worker:   a.worker,
		Entrance: &host.Entrance{Policy: &a.cfg.Policy, Network: a.cfg.Network, Logger: a.logger},

		FixedLease: a.cfg.hasFixedLease(),
	}
}

// ServeSession serves an exec or forward request from a client of the local API.
func (b backend) ServeSession(w http.ResponseWriter, r *http.Request, id tasks.ID, req api.SessionRequest) error {
	if err := b.running(); err != nil {
		return err
	}

	b.transfers.begin()
	defer b.transfers.end()
	return b.sessionService().ServeClient(w, r, id, req)
}

// serveNodeSession serves an exec or forward request that another node relays for its client.
func (a *Agent) serveNodeSession(w http.ResponseWriter, r *http.Request) error {
	if err := a.running(); err != nil {
		return err
	}

	a.transfers.begin()
	defer a.transfers.end()
	return a.sessionService().ServeNode(w, r)
}
