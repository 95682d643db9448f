package server_test

import (
	"net/http"

	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/apitest"
)

// noAgent is a backend for tests of the guard. It is ready, and calls refused, if that is set, for
// each refusal.
type noAgent struct {
	server.Backend
	refused func()
}

func (noAgent) Ready() bool { return true }

func (noAgent) Elsewhere(http.ResponseWriter, *http.Request, tasks.ID) (bool, error) {
	return false, nil
}

func (b noAgent) CountRefusal() {
	if b.refused != nil {
		b.refused()
	}
}

// linkedAgent is a backend that reaches the jobs of other nodes.
type linkedAgent struct {
	*apitest.Backend
	owners    *server.Owners
	elsewhere func(http.ResponseWriter, *http.Request, tasks.ID) (bool, error)
}

func (b linkedAgent) Owners() *server.Owners { return b.owners }

func (b linkedAgent) Elsewhere(w http.ResponseWriter, r *http.Request, id tasks.ID) (bool, error) {
	return b.elsewhere(w, r, id)
}

// startingAgent is a backend whose readiness the test controls.
type startingAgent struct {
	*apitest.Backend
	ready *bool
}

func (b startingAgent) Ready() bool { return *b.ready }
