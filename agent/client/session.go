package client

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/tasks"
)

const (
	// probeTimeout limits the requests with which whyLost checks the agent after a session was
	// lost.
	probeTimeout = 5 * time.Second
	// stoppingTime is how long an agent that stops gracefully may still answer after its sessions have ended.
	stoppingTime = 2 * time.Second
)

// session is a connection to the worker of a task, for Exec and Forward.
type session struct {
	Task   tasks.ID
	Worker string // the worker's name

	client *Client
	conn   *duplex.Conn
	ctx    context.Context // ends when this side gives up
	cancel context.CancelCauseFunc
}

// openSession starts a session that lasts at most as long as ctx.
func (c *Client) openSession(ctx context.Context, id tasks.ID, route string, body any) (s session, err error) {
	req, err := c.newRequest(ctx, http.MethodPost, "/v1/tasks/"+id.String()+route, nil, body)
	if err != nil {
		return s, err
	}
	duplex.SetUpgrade(req.Header)

	resp, err := c.http.Do(req)
	if err != nil {
		return s, c.failed(ctx, err)
	}

	raw, ok := duplex.Upgraded(resp)
	if !ok {
		defer resp.Body.Close()
		return s, c.refused(resp)
	}

	// The session works without these values, so an invalid header isn't an error.
	s.Task, _ = tasks.ParseID(resp.Header.Get(api.TaskHeader))
	s.Worker, _ = url.QueryUnescape(resp.Header.Get(api.WorkerHeader))

	s.client = c
	s.ctx, s.cancel = context.WithCancelCause(ctx)
	s.conn = duplex.New(s.ctx, raw, nil)
	return s, nil
}

// awaitEnd waits for the last message of the worker, and hangs up. The streams keep the bytes that came before it.
func (s *session) awaitEnd() (api.ExecResult, error) {
	defer s.conn.Close()

	var end api.SessionEnd
	err := json.NewDecoder(io.LimitReader(s.conn.Control, maxErrorBytes)).Decode(&end)
	switch {
	case s.ctx.Err() != nil:
		return end.Result, context.Cause(s.ctx)
	case err != nil:
		return end.Result, s.whyLost()
	case end.Error != nil:
		return end.Result, end.Error
	}
	return end.Result, nil
}

// whyLost returns an error that says whether the local agent or the worker was lost. The connection
// ends the same way in both cases, so it checks whether the agent still answers.
func (s *session) whyLost() error {
	ctx, cancel := context.WithTimeout(s.ctx, probeTimeout)
	defer cancel()

	_, err := s.client.Info(ctx)
	if err == nil {
		select {
		case <-time.After(stoppingTime):
			_, err = s.client.Info(ctx)
		case <-ctx.Done():
		}
	}

	switch {
	case s.ctx.Err() != nil:
		return context.Cause(s.ctx)
	case err != nil:
		return fmt.Errorf("lost the connection to the local agent at %s; note: the task may still be running; hint: once the agent is back, check with: scagent status %s", s.client.addr, s.Task)
	}
	return fmt.Errorf("lost the connection to worker %s; hint: check the task with: scagent status %s", s.Worker, s.Task)
}

// Close ends the session. The worker kills a command that still runs, and closes forwarded connections.
func (s *session) Close() {
	s.cancel(nil)
	s.conn.Close()
}
