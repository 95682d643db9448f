package session

import (
	"fmt"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/agent/internal/host"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/agent/internal/reach"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/worker"
)

// Path is the route on which a worker accepts sessions from other nodes.
const Path = "/scagent/v1/session"

// Service implements both ends of a session: the client's agent and the worker. Its fields are
// constant.
type Service struct {
	Name     string // of this node
	Jobs     *jobs.Service
	Conns    *reach.Connector
	Worker   *worker.Worker // nil if this node isn't a worker
	Entrance *host.Entrance

	FixedLease bool // sessions end as soon as the other node has failed
}

// request is the body of a request to Path.
type request struct {
	api.SessionRequest
	Task   tasks.ID `json:"task"`
	Retry  tasks.ID `json:"retry,omitzero"` // the task's ID in its latest retry, if it was retried
	Caller string   `json:"caller"`         // USER@HOST
}

// idOnWorker returns the id under which the worker has got the task.
func (r *request) idOnWorker() tasks.ID {
	if r.Retry.IsZero() {
		return r.Task
	}
	return r.Retry
}

// ServeClient serves a session of the local API until it ends. If it returns an error, it has written nothing.
func (s *Service) ServeClient(w http.ResponseWriter, r *http.Request, id tasks.ID, wish api.SessionRequest) error {
	if err := check(r, wish); err != nil {
		return err
	}
	if !s.Conns.Submits() {
		return api.ErrWorkerToken
	}

	task, err := s.find(r.Context(), id, wish)
	if err != nil {
		return err
	}
	w.Header().Set(api.TaskHeader, task.ID.String())
	w.Header().Set(api.WorkerHeader, url.QueryEscape(task.Worker))

	req := &request{SessionRequest: wish, Task: task.ID, Retry: task.Retry, Caller: jobs.CallerOf(r.Context())}
	if task.WorkerID == s.Conns.ID {
		return s.serve(s.Conns.Context, w, req, s.Name)
	}
	return s.relay(r.Context(), w, req, task)
}

// check returns an error if a request is not a valid start of a session.
func check(r *http.Request, wish api.SessionRequest) error {
	if !duplex.HasUpgrade(r.Header) {
		return api.BadRequest("this route requires a protocol upgrade; hint: send the headers Connection: Upgrade and Upgrade: %s", duplex.Protocol)
	}
	return wish.Check()
}

// statuses has the HTTP status for each code of this package.
var statuses = map[string]int{
	api.CodeSeveralTasks: http.StatusConflict,
	api.CodeNotRunning:   http.StatusConflict,
	api.CodeUnsupported:  http.StatusConflict,
	api.CodeNotAllowed:   http.StatusForbidden,
	api.CodeWorkerAway:   http.StatusServiceUnavailable,
}

func refusal(code, format string, a ...any) *api.Error {
	return &api.Error{Code: code, Status: statuses[code], Message: phrase.Clean(fmt.Sprintf(format, a...))}
}
