package client

import (
	"context"
	"maps"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// ByJob returns a client that treats a job and its retries as one job, under the job's original ID.
// Its lists contain each job once, its results are the newest of each task, and Cancel and
// DropOutputs apply to all retries. By default, each retry appears as a separate run.
//
// With an older agent, the new client behaves like c, except that requests about a job with retries
// fail, because they would miss the retries. Both clients share their connections, so one Close is
// enough.
func (c *Client) ByJob() *Client {
	own := *c
	own.byJob = true
	return &own
}

// WithSources is for scagent's own commands. It returns a client whose submissions and retries tell
// the agent where their files are on this host. Both clients share their connections.
func (c *Client) WithSources(s tasks.Sources) *Client {
	own := *c
	own.sources = s.String()
	return &own
}

// WithPacking is for scagent's own commands. It returns a client that sets tasks.Options.Packing to
// text in its submissions and retries. Older agents ignore the text. Both clients share their
// connections.
func (c *Client) WithPacking(text string) *Client {
	own := *c
	own.packing = text
	return &own
}

// WithSyntax is for scagent's own commands. It returns a client that sets tasks.Options.Syntax to
// text in its submissions and retries. Older agents ignore the text. Both clients share their
// connections.
func (c *Client) WithSyntax(text string) *Client {
	own := *c
	own.syntax = text
	return &own
}

// WithView returns a client that requests a variant of the event streams of jobs:
// api.ViewAbridged or api.ViewInputs. Older agents ignore it. Both clients share their
// connections.
func (c *Client) WithView(view string) *Client {
	own := *c
	own.view = view
	return &own
}

// inJobView calls send with the query for a request about jobs or tasks. For a client from ByJob,
// it adds the parameter that includes retries, and calls send again without it if the agent is too
// old. id is zero if the request is for a list.
func inJobView[T any](ctx context.Context, c *Client, id tasks.ID, query url.Values, send func(url.Values) (T, error)) (T, error) {
	if !c.byJob {
		return send(query)
	}

	withJob := url.Values{api.JobParameter: {"1"}}
	maps.Copy(withJob, query)
	answer, err := send(withJob)
	if api.RejectsJobParameter(err) && !c.hasRetries(ctx, id) {
		return send(query)
	}
	return answer, err
}

// hasRetries reports whether job id has been retried. This works through an older agent too,
// because that forwards the response of the newer agent that stores the job unchanged.
func (c *Client) hasRetries(ctx context.Context, id tasks.ID) bool {
	if id.IsZero() {
		return false
	}

	run, _ := ask[api.RunOverview](ctx, c, http.MethodGet, "/v1/runs/"+id.String(), nil, nil) // the next request gets the error too
	return run.Retried
}

// askAboutJob is like ask, but respects ByJob. id is the job or task that the request is about, or
// zero for a list.
func askAboutJob[T any](ctx context.Context, c *Client, id tasks.ID, method, path string, query url.Values, body any) (T, error) {
	return inJobView(ctx, c, id, query, func(q url.Values) (T, error) { return ask[T](ctx, c, method, path, q, body) })
}

// PreviewRetry describes the tasks that Retry would run, without running them. If inputs is true
// and the job is a batch, it includes each task's input.
func (c *Client) PreviewRetry(ctx context.Context, id tasks.ID, inputs bool) (api.RetryPreview, error) {
	query := url.Values{}
	if inputs {
		query.Set("inputs", "1")
	}
	return ask[api.RetryPreview](ctx, c, http.MethodGet, "/v1/tasks/"+id.String()+"/retry", query, nil)
}
