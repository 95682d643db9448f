package client

import (
	"context"
	"fmt"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// OnIncomplete returns a client that calls f when a list of jobs or tasks is incomplete because the
// keepers didn't answer. f is called before the list is returned. Both clients share their
// connections.
func (c *Client) OnIncomplete(f func()) *Client {
	own := *c
	own.incomplete = &f
	return &own
}

// OnMissingReplica is like OnIncomplete, but calls f when the agent is part of a Go program, and the
// list lacks only the jobs of another replica of that program.
func (c *Client) OnMissingReplica(f func()) *Client {
	own := *c
	own.missingReplica = &f
	return &own
}

// reportIncomplete calls the function that belongs to a value of api.IncompleteHeader.
func (c *Client) reportIncomplete(missing string) {
	report := c.incomplete
	if missing == api.MissingReplicas {
		report = c.missingReplica
	}
	if missing != "" && report != nil {
		(*report)()
	}
}

// byteRange is a value for the Range header. If it is passed as the body to Client.do, the request
// gets that header and no body.
type byteRange string

// GetFileFrom is like GetFile, but skips the first offset bytes, for example to resume a download.
// The offset must not exceed the file's size.
func (c *Client) GetFileFrom(ctx context.Context, task tasks.ID, hash string, offset int64) (io.ReadCloser, error) {
	if offset <= 0 {
		return c.GetFile(ctx, task, hash)
	}

	// The range begins one byte early, because HTTP rejects an empty range at the end of a file.
	from := byteRange(fmt.Sprintf("bytes=%d-", offset-1))
	resp, err := c.requestFile(ctx, task, hash, from)
	if err != nil {
		return nil, err
	}

	skip := int64(1)
	if resp.StatusCode != http.StatusPartialContent { // HTTP allows a server to ignore the range
		skip = offset
	}
	if _, err := io.CopyN(io.Discard, resp.Body, skip); err != nil {
		resp.Body.Close()
		return nil, c.failed(ctx, err)
	}
	return &body{resp.Body, c, ctx}, nil
}

// projectFile is a value for api.ProjectFileHeader. If it is passed as the body to Client.do,
// the request gets that header and no body.
type projectFile string

// GetProjectFile is for scagent's own commands. It is like GetFile, but for an output of a task
// with a project, and also takes that output's name. If the keepers store the job, the agent then
// downloads only the bytes that it didn't upload itself.
func (c *Client) GetProjectFile(ctx context.Context, task tasks.ID, hash, name string) (io.ReadCloser, error) {
	resp, err := c.requestFile(ctx, task, hash, projectFile(name))
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}

// requestFile requests a file of a task. part is nil, a byteRange or a projectFile.
func (c *Client) requestFile(ctx context.Context, task tasks.ID, hash string, part any) (*http.Response, error) {
	return c.do(ctx, http.MethodGet, "/v1/tasks/"+task.String()+"/files/"+hash, nil, part)
}

// GetSelection is for scagent's own commands. It downloads a task's output tree (see package
// tasks/tree), with the contents of only the selected files.
func (c *Client) GetSelection(ctx context.Context, task tasks.ID, r api.SelectionRequest) (io.ReadCloser, error) {
	resp, err := c.do(ctx, http.MethodPost, "/v1/tasks/"+task.String()+"/selection", nil, r)
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}
