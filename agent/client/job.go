package client

import (
	"context"
	"maps"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/uploaded"
)

// ByJob returns a client that treats a job and its retries as one job, under the job's original ID.
// Its lists contain each job once, its results are the newest of each task, and Cancel and
// DropOutputs apply to all retries. By default, each retry appears as a separate run.
//
// Both clients share their connections, so one Close is enough.
func (c *Client) ByJob() *Client {
	own := *c
	own.byJob = true
	return &own
}

// WithSources is for scagent's own commands. It returns a client whose submissions and retries tell
// the agent where their files are on this host. Both clients share their connections.
func (c *Client) WithSources(s uploaded.Sources) *Client {
	own := *c
	own.sources = s.String()
	return &own
}

// WithPacking is for scagent's own commands. It returns a client that sets tasks.Options.Packing to
// text in its submissions and retries. Both clients share their connections.
func (c *Client) WithPacking(text string) *Client {
	own := *c
	own.packing = text
	return &own
}

// WithSyntax is for scagent's own commands. It returns a client that sets tasks.Options.Syntax to
// text in its submissions and retries. Both clients share their connections.
func (c *Client) WithSyntax(text string) *Client {
	own := *c
	own.syntax = text
	return &own
}

// WithView returns a client that requests a variant of the event streams of jobs:
// api.ViewAbridged or api.ViewInputs. Both clients share their connections.
func (c *Client) WithView(view string) *Client {
	own := *c
	own.view = view
	return &own
}

// inJobView returns the query for a request about jobs or tasks. For a client from ByJob, it adds
// the parameter that includes retries.
func (c *Client) inJobView(query url.Values) url.Values {
	if !c.byJob {
		return query
	}

	withJob := url.Values{api.JobParameter: {"1"}}
	maps.Copy(withJob, query)
	return withJob
}

// askAboutJob is like ask, but respects ByJob.
func askAboutJob[T any](ctx context.Context, c *Client, method, path string, query url.Values, body any) (T, error) {
	return ask[T](ctx, c, method, path, c.inJobView(query), body)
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
