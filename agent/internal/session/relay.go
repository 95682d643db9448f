package session

import (
	"bytes"
	"context"
	"encoding/json"
	"io"
	"net/http"
	"sync"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/internal/duplex"
	"github.com/scagent/scagent/agent/internal/jobs"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

const (
	answerTimeout = 30 * time.Second
	maxErrorBytes = 8 << 10
)

// relay copies between the client and the worker of a task, until either is gone.
func (s *Service) relay(ctx context.Context, w http.ResponseWriter, req *request, task *api.TaskStatus) error {
	ctx, hangUp := s.whileExpected(ctx, task.WorkerID)
	defer hangUp()

	worker, err := s.connect(ctx, req, task)
	if err != nil {
		return err
	}

	client, err := duplex.Upgrade(w)
	if err != nil {
		worker.Close()
		return err
	}

	// Both ends learn of an error from their closed connection.
	pass := func(to io.Writer, from io.Reader) {
		io.Copy(to, from)
		hangUp()
	}
	var wg sync.WaitGroup
	wg.Go(func() { pass(worker, client) })
	wg.Go(func() { pass(client, worker) })

	<-ctx.Done()
	client.Close()
	worker.Close()
	wg.Wait()
	return nil
}

// connect starts a session at the worker of a task.
func (s *Service) connect(ctx context.Context, req *request, task *api.TaskStatus) (io.ReadWriteCloser, error) {
	ctx, cancel := context.WithTimeout(ctx, answerTimeout+s.Conns.TravelTime(task.WorkerID))
	defer cancel()

	body, err := json.Marshal(req)
	if err != nil {
		return nil, err
	}

	post, err := http.NewRequestWithContext(ctx, http.MethodPost, "http://"+task.WorkerID+Path, bytes.NewReader(body))
	if err != nil {
		return nil, err
	}
	post.Header.Set(jobs.AskerHeader, s.Conns.ID)
	duplex.SetUpgrade(post.Header)

	res, err := s.Conns.Client.Transport.RoundTrip(post)
	if err != nil {
		return nil, refusal(api.CodeWorkerAway, "the task is on worker %s, which isn't responding; hint: find the cause with: scagent doctor", task.Worker)
	}

	conn, ok := duplex.Upgraded(res)
	if !ok {
		defer res.Body.Close()
		return nil, errorOf(res, task.Worker)
	}
	return conn, nil
}

// errorOf returns the error in the answer of a worker.
func errorOf(res *http.Response, worker string) error {
	var e api.Error
	json.NewDecoder(io.LimitReader(res.Body, maxErrorBytes)).Decode(&api.ErrorBody{Error: &e}) // may fail, since the port sends some errors as plain text

	if e.Message == "" {
		return refusal(api.CodeWorkerAway, "worker %s responded with %s; hint: find the cause with: scagent doctor", worker, res.Status)
	}
	return &api.Error{Code: e.Code, Message: phrase.Clean(e.Message), Status: res.StatusCode}
}
