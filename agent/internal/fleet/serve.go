// Package fleet lets a member drain other hosts, and change their availability and data.
//
// Such a change can outlast a restart, and tasks often run as a user who could not make it. So, unlike a task, it needs
// a pool with a secret: it is sent over TLS, and the sender's certificate must allow it to submit.
package fleet

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/membercall"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Path is the route on a node's port. A POST contains a api.HostChange, and is answered with a api.HostOutcome.
const Path = "/scagent/v1/host"

const maxRequestBytes = 1 << 20

var errOpenPool = errors.New("can't change another host in a pool without a secret; hint: to secure the pool, see: scagent help secret")

// Service applies other members' changes to this host, and sends this node's changes to other
// hosts. Its fields are constant.
type Service struct {
	Conns   *reach.Connector
	Members func() []api.Member
	Submits bool  // this node has the right to submit
	Refusal error // why this host accepts no changes from others; nil if it does
	Log     *slog.Logger

	// Apply makes a valid change on this host.
	Apply func(context.Context, api.HostChange) (*api.Availability, error)
}

// ServeHTTP applies a change that another member requests. In a pool with a secret, the router has
// already checked that the member may submit jobs.
func (s *Service) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !s.Conns.Secured() {
		http.Error(w, errOpenPool.Error(), http.StatusForbidden)
		return
	}

	var change api.HostChange
	decoder := json.NewDecoder(http.MaxBytesReader(w, r.Body, maxRequestBytes))
	decoder.DisallowUnknownFields() // so that the sender doesn't think we applied a field we don't know
	if err := cmp.Or(decoder.Decode(&change), change.Check()); err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}

	control := http.NewResponseController(w) // draining takes as long as the tasks
	control.SetReadDeadline(time.Time{})
	control.SetWriteDeadline(time.Time{})

	sender, _ := s.Conns.Sender(r) // a node that has just joined may be unknown
	outcome := s.changeHere(r.Context(), cmp.Or(sender.Name, s.Conns.Proven(r)), change)

	membercall.Answer(w, outcome)
}

// changeHere logs who asks for a change, and makes it unless this host refuses.
func (s *Service) changeHere(ctx context.Context, asker string, change api.HostChange) (outcome api.HostOutcome) {
	by, what := logs.Quoted("by", asker), logs.Quoted("change", describe(change))
	if s.Refusal != nil {
		s.Log.Info("agent: refused a remote change to this host", by, what)
		return api.HostOutcome{Error: s.Refusal.Error()}
	}

	s.Log.Info("agent: remote change to this host", by, what)
	availability, err := s.Apply(ctx, change)
	if err != nil {
		return api.HostOutcome{Error: err.Error()}
	}
	return api.HostOutcome{Availability: availability}
}

// describe returns a change for the log.
func describe(c api.HostChange) string {
	switch {
	case c.Drain:
		return "drain"
	case c.Data != nil:
		text, _ := json.Marshal(c.Data) // it was decoded from JSON
		return "data " + phrase.Shorten(string(text), 200)
	case *c.Available.Available:
		return "available on"
	}
	return fmt.Sprintf("available off (now: %t, for seconds: %g)", c.Available.Now, c.Available.ForSeconds)
}
