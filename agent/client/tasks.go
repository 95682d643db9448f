package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"reflect"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Submit submits a task and returns the ids of its run. ctx limits the wait for workers; the tasks
// continue when it ends.
func (c *Client) Submit(ctx context.Context, s schema.SubmitRequest) (schema.Submitted, error) {
	return ask[schema.Submitted](ctx, c, http.MethodPost, "/v1/tasks", nil, s)
}

// SubmitFollow submits a task and returns all events of its run. The tasks continue when the stream
// is closed or ctx ends.
func (c *Client) SubmitFollow(ctx context.Context, s schema.SubmitRequest) (*Stream, error) {
	return c.stream(ctx, http.MethodPost, "/v1/tasks", url.Values{"follow": {"1"}}, s)
}

// DryRun returns the workers that would get the task, and why the others would not.
func (c *Client) DryRun(ctx context.Context, s schema.SubmitRequest) (schema.DryRun, error) {
	return ask[schema.DryRun](ctx, c, http.MethodPost, "/v1/tasks", url.Values{"dry_run": {"1"}}, s)
}

// Filter selects the tasks that Tasks lists. The zero Filter selects the first ones.
type Filter struct {
	States []tasks.State // none: all
	After  tasks.ID      // only tasks submitted after this one
	Limit  int           // maximum number of tasks; 0: that of the agent
	Newest bool          // if there are more, the last ones instead of the first
}

// Tasks lists tasks that were submitted to the agent, the oldest first, without their output and
// results.
func (c *Client) Tasks(ctx context.Context, f Filter) ([]schema.TaskStatus, error) {
	q := c.listQuery()
	if len(f.States) > 0 {
		q.Set("state", join(f.States))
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
		return askAboutJob[[]schema.TaskStatus](ctx, c, tasks.ID{}, http.MethodGet, "/v1/tasks", q, nil)
	}
	return ask[[]schema.TaskStatus](ctx, c, http.MethodGet, "/v1/tasks", q, nil)
}

// join returns words separated by commas.
func join[S ~string](words []S) string {
	list := make([]string, len(words))
	for i, w := range words {
		list[i] = string(w)
	}
	return strings.Join(list, ",")
}

// Runs lists runs that were submitted to the agent, the oldest first. The last unfinished runs come
// before ended ones if limit leaves no room for all.
func (c *Client) Runs(ctx context.Context, limit int) ([]schema.RunSummary, error) {
	q := c.listQuery()
	q.Set("limit", strconv.Itoa(limit))
	return askAboutJob[[]schema.RunSummary](ctx, c, tasks.ID{}, http.MethodGet, "/v1/runs", q, nil)
}

// Run returns a run of any agent of the pool. For the id of a task, it returns that task as the
// only one of its run. The code of the error is not_found if the agent is too old for this request.
func (c *Client) Run(ctx context.Context, id tasks.ID) (schema.RunOverview, error) {
	return askAboutJob[schema.RunOverview](ctx, c, id, http.MethodGet, "/v1/runs/"+id.String(), nil, nil)
}

// FindID returns the id of the only task or run of the agent whose id has the ending.
func (c *Client) FindID(ctx context.Context, ending string) (tasks.ID, error) {
	out, err := ask[schema.FoundID](ctx, c, http.MethodGet, "/v1/ids/"+url.PathEscape(ending), nil, nil)
	return out.ID, err
}

// found is the answer to a request for an id: a task or, if its ID is zero, the tasks of a run.
type found struct {
	schema.TaskStatus
	Several bool                `json:"several"`
	Tasks   []schema.TaskStatus `json:"tasks"`
}

// Task returns a task of any agent of the pool. The code of the error is unknown_task if no agent
// knows it, and owner_away if the agent that it was submitted to is not in the pool.
func (c *Client) Task(ctx context.Context, id tasks.ID) (schema.TaskStatus, error) {
	out, err := askAboutJob[found](ctx, c, id, http.MethodGet, "/v1/tasks/"+id.String(), nil, nil)
	if err != nil {
		return schema.TaskStatus{}, err
	}

	if out.ID.IsZero() {
		return schema.TaskStatus{}, &schema.Error{
			Code:    schema.CodeUnknownTask,
			Status:  http.StatusNotFound,
			Message: fmt.Sprintf("%s is a job of %d tasks, not a task", id, len(out.Tasks)),
		}
	}
	return out.TaskStatus, nil
}

// RunTasks returns the tasks of a run, ordered by index. For the id of a task, it returns that task
// alone.
func (c *Client) RunTasks(ctx context.Context, id tasks.ID) (schema.RunStatus, error) {
	out, err := askAboutJob[found](ctx, c, id, http.MethodGet, "/v1/tasks/"+id.String(), nil, nil)
	if err != nil {
		return schema.RunStatus{}, err
	}
	schema.FillOlder(&out.Tasks)

	if out.ID.IsZero() {
		return schema.RunStatus{Run: out.Run, Several: out.Several, Tasks: out.Tasks}, nil
	}
	return schema.RunStatus{Run: out.Run, Tasks: []schema.TaskStatus{out.TaskStatus}}, nil
}

// FollowRun returns the events of the tasks of a run, or of one task: first the stored output, then
// the new one.
func (c *Client) FollowRun(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, nil)
}

// PeekRun returns the past events of the tasks of a run, or of one task. The stream does not wait
// for new ones.
func (c *Client) PeekRun(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, url.Values{"follow": {"0"}})
}

// Results returns the results of the tasks of a run, or of one task, that have ended so far.
func (c *Client) Results(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, url.Values{"follow": {"0"}, "output": {"0"}})
}

// AwaitRun is FollowRun without the output, so that a slow reader does not delay the tasks.
func (c *Client) AwaitRun(ctx context.Context, id tasks.ID) (*Stream, error) {
	return c.runEvents(ctx, id, url.Values{"output": {"0"}})
}

func (c *Client) runEvents(ctx context.Context, id tasks.ID, q url.Values) (*Stream, error) {
	return inJobView(ctx, c, id, q, func(q url.Values) (*Stream, error) {
		return c.stream(ctx, http.MethodGet, "/v1/runs/"+id.String()+"/events", q, nil)
	})
}

// Output returns the stored output of a task; stream is stdout or stderr. With follow, the output
// that the task writes from then on comes after it, until the task ends. The task continues when
// the reader is closed or ctx ends.
func (c *Client) Output(ctx context.Context, id tasks.ID, stream string, follow bool) (io.ReadCloser, error) {
	q := url.Values{"stream": {stream}}
	if follow {
		q.Set("follow", "1")
	}

	return inJobView(ctx, c, id, q, func(q url.Values) (io.ReadCloser, error) {
		return c.open(ctx, "/v1/tasks/"+id.String()+"/output", q)
	})
}

// Retry runs the tasks of a job that did not succeed once more, and returns the run of this round. What the request sets
// replaces that of the job.
func (c *Client) Retry(ctx context.Context, id tasks.ID, r schema.RetryRequest) (schema.Submitted, error) {
	path := "/v1/tasks/" + id.String() + "/retry"

	var body any = r
	isUnchanged := reflect.DeepEqual(r, schema.RetryRequest{RoundOnly: r.RoundOnly})
	if isUnchanged {
		body = nil // the oldest agents reject any body
	}

	if r.RoundOnly {
		return askAboutJob[schema.Submitted](ctx, c.ByJob(), id, http.MethodPost, path, nil, body)
	}
	return ask[schema.Submitted](ctx, c, http.MethodPost, path, nil, body)
}

// DryRetry is DryRun for a retry.
func (c *Client) DryRetry(ctx context.Context, id tasks.ID, r schema.RetryRequest) (schema.DryRun, error) {
	path := "/v1/tasks/" + id.String() + "/retry"
	query := url.Values{"dry_run": {"1"}}

	if r.RoundOnly {
		return askAboutJob[schema.DryRun](ctx, c.ByJob(), id, http.MethodPost, path, query, r)
	}
	return ask[schema.DryRun](ctx, c, http.MethodPost, path, query, r)
}

// Drop stops the queued tasks of a run, and returns their number.
func (c *Client) Drop(ctx context.Context, run tasks.ID) (int, error) {
	return c.cancel(ctx, run, schema.CancelRequest{Queued: true})
}

// Cancel stops a task, or all tasks of a run, and returns how many had not ended. The reason is one
// of tasks.StopCancel, StopInterrupt and StopKill.
func (c *Client) Cancel(ctx context.Context, id tasks.ID, reason tasks.StopReason) (int, error) {
	return c.cancel(ctx, id, schema.CancelRequest{Reason: reason.String()})
}

// CancelAndReport is Cancel, and also returns the workers that the cancellation has not reached.
func (c *Client) CancelAndReport(ctx context.Context, id tasks.ID, reason tasks.StopReason) (schema.Stopped, error) {
	return c.postCancel(ctx, id, schema.CancelRequest{Reason: reason.String()})
}

// CancelUnlessDetached is Cancel for the client that has submitted a job. It reports whether a change has detached the job,
// which then goes on.
func (c *Client) CancelUnlessDetached(ctx context.Context, id tasks.ID, reason tasks.StopReason) (detached bool, _ error) {
	out, err := c.postCancel(ctx, id, schema.CancelRequest{Reason: reason.String(), UnlessDetached: true})

	var rejected *schema.Error
	if errors.As(err, &rejected) && rejected.Status == http.StatusBadRequest { // an older agent cannot detach jobs
		_, err = c.Cancel(ctx, id, reason)
	}
	return out.Detached, err
}

func (c *Client) cancel(ctx context.Context, id tasks.ID, r schema.CancelRequest) (int, error) {
	out, err := c.postCancel(ctx, id, r)
	return out.Stopped, err
}

func (c *Client) postCancel(ctx context.Context, id tasks.ID, r schema.CancelRequest) (schema.Stopped, error) {
	return askAboutJob[schema.Stopped](ctx, c, id, http.MethodPost, "/v1/tasks/"+id.String()+"/cancel", nil, r)
}
