package client

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Submit submits a job, and returns the IDs of the job and its tasks without waiting for them to
// end. ctx limits the request, including the wait for workers, but submitted tasks continue after
// it ends. If no worker matches, the error has the code api.CodeNoMatch.
func (c *Client) Submit(ctx context.Context, s api.SubmitRequest) (api.Submitted, error) {
	return ask[api.Submitted](ctx, c, http.MethodPost, "/v1/tasks", nil, s)
}

// SubmitFollow submits a job as Submit does, and returns a stream of its output and results. The
// caller must close the stream. The tasks continue even if the stream is closed or ctx ends.
func (c *Client) SubmitFollow(ctx context.Context, s api.SubmitRequest) (*Stream, error) {
	return c.stream(ctx, http.MethodPost, "/v1/tasks", url.Values{"follow": {"1"}}, s)
}

// DryRun reports which workers would get the task, and why the others would not. It submits
// nothing.
func (c *Client) DryRun(ctx context.Context, s api.SubmitRequest) (api.DryRun, error) {
	return ask[api.DryRun](ctx, c, http.MethodPost, "/v1/tasks", url.Values{"dry_run": {"1"}}, s)
}

// Filter selects the tasks that Client.Tasks lists. The zero Filter selects the oldest tasks in any
// state.
type Filter struct {
	States []tasks.State // only tasks in these states; default: all states
	After  tasks.ID      // only tasks submitted after this one
	Limit  int           // the maximum number of tasks; 0 uses the agent's default
	Newest bool          // if more than Limit tasks match, list the newest instead of the oldest

	Function string // only calls of the Go function with this name
	Key      string // only tasks of jobs with this key
}

// Tasks lists the tasks of the agent and of the pool's keepers, the oldest first, without their
// output and results.
func (c *Client) Tasks(ctx context.Context, f Filter) ([]api.TaskStatus, error) {
	q := c.listQuery()
	if len(f.States) > 0 {
		q.Set("state", join(f.States))
	}
	if f.Function != "" {
		q.Set("function", f.Function)
	}
	if f.Key != "" {
		q.Set("key", f.Key)
	}
	if !f.After.IsZero() {
		q.Set("after", f.After.String())
	}
	if f.Limit != 0 {
		q.Set("limit", strconv.Itoa(f.Limit))
	}
	if f.Newest {
		q.Set("newest", "1")
	}

	if f.After.IsZero() { // a caller that asks for later tasks wants those of retries too
		return askAboutJob[[]api.TaskStatus](ctx, c, http.MethodGet, "/v1/tasks", q, nil)
	}
	return ask[[]api.TaskStatus](ctx, c, http.MethodGet, "/v1/tasks", q, nil)
}

// join returns words separated by commas.
func join[S ~string](words []S) string {
	list := make([]string, len(words))
	for i, w := range words {
		list[i] = string(w)
	}
	return strings.Join(list, ",")
}

// Runs lists up to limit jobs of the agent and of the pool's keepers, oldest first. If there are
// more, it selects the newest unfinished jobs first, and then the newest ended ones.
func (c *Client) Runs(ctx context.Context, limit int) ([]api.RunSummary, error) {
	q := c.listQuery()
	q.Set("limit", strconv.Itoa(limit))
	return askAboutJob[[]api.RunSummary](ctx, c, http.MethodGet, "/v1/runs", q, nil)
}

// Run returns the state of a job, which may belong to any agent in the pool. If id is a task, the
// result describes a job with only that task.
func (c *Client) Run(ctx context.Context, id tasks.ID) (api.RunOverview, error) {
	return askAboutJob[api.RunOverview](ctx, c, http.MethodGet, "/v1/runs/"+id.String(), nil, nil)
}

// FindID expands a short ID. It searches the tasks and jobs of the agent and of the pool's keepers,
// and returns the ID that ends with the given characters, or an error unless exactly one does.
func (c *Client) FindID(ctx context.Context, ending string) (tasks.ID, error) {
	out, err := ask[api.FoundID](ctx, c, http.MethodGet, "/v1/ids/"+url.PathEscape(ending), nil, nil)
	return out.ID, err
}

// found is the response to GET /v1/tasks/{id}. It describes one task or, if its ID field is zero,
// all tasks of a job.
type found struct {
	api.TaskStatus
	Several bool             `json:"several"`
	Tasks   []api.TaskStatus `json:"tasks"`
}

// Task returns the state of a task, which may belong to any agent in the pool. The error has the
// code owner_away if the agent that issued id isn't in the pool, and unknown_task if that agent
// doesn't know the task or id is a job.
func (c *Client) Task(ctx context.Context, id tasks.ID) (api.TaskStatus, error) {
	out, err := askAboutJob[found](ctx, c, http.MethodGet, "/v1/tasks/"+id.String(), nil, nil)
	if err != nil {
		return api.TaskStatus{}, err
	}

	if out.ID.IsZero() {
		return api.TaskStatus{}, &api.Error{
			Code:    api.CodeUnknownTask,
			Status:  http.StatusNotFound,
			Message: fmt.Sprintf("%s is a job of %d tasks, not a task", id, len(out.Tasks)),
		}
	}
	return out.TaskStatus, nil
}

// RunTasks returns the tasks of a job, ordered by index. If id is a task, it returns only that
// task.
func (c *Client) RunTasks(ctx context.Context, id tasks.ID) (api.RunStatus, error) {
	out, err := askAboutJob[found](ctx, c, http.MethodGet, "/v1/tasks/"+id.String(), nil, nil)
	if err != nil {
		return api.RunStatus{}, err
	}

	if out.ID.IsZero() {
		return api.RunStatus{Run: out.Run, Several: out.Several, Tasks: out.Tasks}, nil
	}
	return api.RunStatus{Run: out.Run, Tasks: []api.TaskStatus{out.TaskStatus}}, nil
}

// FollowRun returns a stream of the events of a job or a single task. It starts with the stored
// output, and continues with new output and results until the tasks have ended. The caller must
// close the stream.
func (c *Client) FollowRun(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, nil)
}

// PeekRun is like FollowRun, but the stream ends after the events so far, instead of waiting for
// new ones.
func (c *Client) PeekRun(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, url.Values{"follow": {"0"}})
}

// Results returns a stream of the results of the job's tasks that have already ended, without their
// output. id may also be a single task. The caller must close the stream.
func (c *Client) Results(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, url.Values{"follow": {"0"}, "output": {"0"}})
}

// AwaitRun is like FollowRun, but leaves out the output, so that a slow reader doesn't delay the
// tasks.
func (c *Client) AwaitRun(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, url.Values{"output": {"0"}})
}

func (c *Client) runEvents(ctx context.Context, id tasks.ID, q url.Values) (*Stream, error) {
	return c.stream(ctx, http.MethodGet, "/v1/runs/"+id.String()+"/events", c.inJobView(q), nil)
}

// Output returns the stored output of a task. stream is "stdout" or "stderr". If follow is true,
// the reader continues with new output until the task ends. The caller must close the reader.
// Closing it or ending ctx doesn't stop the task.
func (c *Client) Output(ctx context.Context, id tasks.ID, stream string, follow bool) (io.ReadCloser, error) {
	q := url.Values{"stream": {stream}}
	if follow {
		q.Set("follow", "1")
	}

	return c.open(ctx, "/v1/tasks/"+id.String()+"/output", c.inJobView(q))
}

// Retry reruns a job's unsuccessful tasks, and returns the IDs of the new run and, unless the job
// is a batch, of its tasks. Fields that are set in r replace the job's settings.
func (c *Client) Retry(ctx context.Context, id tasks.ID, r api.RetryRequest) (api.Submitted, error) {
	path := "/v1/tasks/" + id.String() + "/retry"

	var body any = r
	isUnchanged := reflect.DeepEqual(r, api.RetryRequest{RoundOnly: r.RoundOnly})
	if isUnchanged {
		body = nil // a retry without changes needs no body
	}

	if r.RoundOnly {
		return askAboutJob[api.Submitted](ctx, c.ByJob(), http.MethodPost, path, nil, body)
	}
	return ask[api.Submitted](ctx, c, http.MethodPost, path, nil, body)
}

// DryRetry reports which workers would get the tasks of a Retry, and why the others would not. It
// runs nothing.
func (c *Client) DryRetry(ctx context.Context, id tasks.ID, r api.RetryRequest) (api.DryRun, error) {
	path := "/v1/tasks/" + id.String() + "/retry"
	query := url.Values{"dry_run": {"1"}}

	if r.RoundOnly {
		return askAboutJob[api.DryRun](ctx, c.ByJob(), http.MethodPost, path, query, r)
	}
	return ask[api.DryRun](ctx, c, http.MethodPost, path, query, r)
}

// Drop cancels the tasks of a job that haven't started, and returns how many. Running tasks
// continue.
func (c *Client) Drop(ctx context.Context, run tasks.ID) (int, error) {
	return c.cancel(ctx, run, api.CancelRequest{Queued: true})
}

// Cancel stops a task, or all tasks of a job, and returns how many had not ended yet. The reason
// must be tasks.StopCancel, tasks.StopInterrupt or tasks.StopKill.
func (c *Client) Cancel(ctx context.Context, id tasks.ID, reason tasks.StopReason) (int, error) {
	return c.cancel(ctx, id, api.CancelRequest{Reason: reason.String()})
}

// CancelAndReport is like Cancel, but also returns the workers that the cancellation has not
// reached.
func (c *Client) CancelAndReport(ctx context.Context, id tasks.ID, reason tasks.StopReason) (api.Stopped, error) {
	return c.postCancel(ctx, id, api.CancelRequest{Reason: reason.String()})
}

// CancelUnlessDetached is like Cancel, but leaves the job running if someone has detached it with
// tasks.Change.Detach, and reports whether that is the case. It is for the client that submitted
// the job.
func (c *Client) CancelUnlessDetached(ctx context.Context, id tasks.ID, reason tasks.StopReason) (detached bool, _ error) {
	out, err := c.postCancel(ctx, id, api.CancelRequest{Reason: reason.String(), UnlessDetached: true})
	return out.Detached, err
}

func (c *Client) cancel(ctx context.Context, id tasks.ID, r api.CancelRequest) (int, error) {
	out, err := c.postCancel(ctx, id, r)
	return out.Stopped, err
}

func (c *Client) postCancel(ctx context.Context, id tasks.ID, r api.CancelRequest) (api.Stopped, error) {
	return askAboutJob[api.Stopped](ctx, c, http.MethodPost, "/v1/tasks/"+id.String()+"/cancel", nil, r)
}
