package client

import (
	"context"
	"maps"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// ByJob returns a client for which the first id of a job stands for its retries too. Its lists have each job once, its
// results are the newest of each task, and Cancel and DropOutputs concern all rounds. With an older agent it behaves as
// c does, except that a request about a job with retries fails, because it would miss them. Both clients share their
// connections, so one Close is enough.
func (c *Client) ByJob() *Client {
	own := *c
	own.byJob = true
	return &own
}

// WithSources returns a client that tells the agent where the files of its submissions and retries are on this host. Both
// clients share their connections.
func (c *Client) WithSources(s tasks.Sources) *Client {
	own := *c
	own.sources = s.String()
	return &own
}

// WithPacking returns a client that gives its submissions and retries a text for tasks.Options.Packing. Older agents
// ignore the text. Both clients share their connections.
func (c *Client) WithPacking(text string) *Client {
	own := *c
	own.packing = text
	return &own
}

// WithSyntax is WithPacking for tasks.Options.Syntax.
func (c *Client) WithSyntax(text string) *Client {
	own := *c
	own.syntax = text
	return &own
}

// WithView returns a client that asks for a view of the events of runs, see schema.ViewHeader. Both clients share their connections.
func (c *Client) WithView(view string) *Client {
	own := *c
	own.view = view
	return &own
}

// inJobView calls send with the query of a request about runs or tasks. For ByJob it adds the parameter that asks for
// jobs, and calls send again without it if the agent is too old. id is zero for a list.
func inJobView[T any](ctx context.Context, c *Client, id tasks.ID, query url.Values, send func(url.Values) (T, error)) (T, error) {
	if !c.byJob {
		return send(query)
	}

	withJob := url.Values{schema.JobParameter: {"1"}}
	maps.Copy(withJob, query)
	answer, err := send(withJob)
	if schema.RejectsJobParameter(err) && !c.hasRetries(ctx, id) {
		return send(query)
	}
	return answer, err
}

// hasRetries reports whether a newer agent keeps a job with retries. An older agent forwards its answer unchanged.
func (c *Client) hasRetries(ctx context.Context, id tasks.ID) bool {
	if id.IsZero() {
		return false
	}

	run, _ := ask[schema.RunOverview](ctx, c, http.MethodGet, "/v1/runs/"+id.String(), nil, nil) // the next request gets the error too
	return run.Retried
}

// askAboutJob is ask for a request about runs or tasks. id is zero for a list.
func askAboutJob[T any](ctx context.Context, c *Client, id tasks.ID, method, path string, query url.Values, body any) (T, error) {
	return inJobView(ctx, c, id, query, func(q url.Values) (T, error) { return ask[T](ctx, c, method, path, q, body) })
}

// PreviewRetry describes the tasks that Retry would run, for a batch optionally with their inputs.
func (c *Client) PreviewRetry(ctx context.Context, id tasks.ID, inputs bool) (schema.RetryPreview, error) {
	query := url.Values{}
	if inputs {
		query.Set("inputs", "1")
	}
	return ask[schema.RetryPreview](ctx, c, http.MethodGet, "/v1/tasks/"+id.String()+"/retry", query, nil)
}
