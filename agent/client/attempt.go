package client

import (
	"context"
	"io"
	"net/url"
	"strconv"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// PeekAttempt is like PeekRun, but returns the events of one attempt, numbered from 1. For a job,
// it covers the tasks that have had an attempt with this number. If there are none, the error has
// the code unknown_attempt.
func (c *Client) PeekAttempt(ctx context.Context, id tasks.ID, attempt uint32) (*Stream, error) {
	return c.runEvents(ctx, id, attemptQuery(attempt))
}

// AttemptOutput returns the stored output of one attempt of a task, numbered from 1. stream is
// "stdout" or "stderr". The caller must close the reader. If the task has had no such attempt, the
// error has the code unknown_attempt.
func (c *Client) AttemptOutput(ctx context.Context, id tasks.ID, attempt uint32, stream string) (io.ReadCloser, error) {
	q := attemptQuery(attempt)
	q.Set("stream", stream)

	return c.open(ctx, "/v1/tasks/"+id.String()+"/output", c.inJobView(q))
}

func attemptQuery(attempt uint32) url.Values {
	return url.Values{api.AttemptParameter: {strconv.FormatUint(uint64(attempt), 10)}}
}
