package client

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// OnIncomplete returns a client that calls f when a list of runs or tasks lacks the jobs of the keepers, because they
// have not answered. The call comes before the list is returned. Both clients share their connections.
func (c *Client) OnIncomplete(f func()) *Client {
	own := *c
	own.incomplete = &f
	return &own
}

// byteRange is the value of the header Range. As the body of Client.do, it stands for a request without a body.
type byteRange string

// GetFileFrom is GetFile without the first bytes. The offset is at most the size of the file.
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
	if resp.StatusCode != http.StatusPartialContent { // older agents forward no range
		skip = offset
	}
	if _, err := io.CopyN(io.Discard, resp.Body, skip); err != nil {
		resp.Body.Close()
		return nil, c.failed(ctx, err)
	}
	return &body{resp.Body, c, ctx}, nil
}

// projectFile is the value of schema.ProjectFileHeader. As the body of Client.do, it stands for a request without a body.
type projectFile string

// GetProjectFile is GetFile for an output of a project, with the name of that output. If keepers have the job, the agent asks
// them only for the bytes that it has not sent itself.
func (c *Client) GetProjectFile(ctx context.Context, task tasks.ID, hash, name string) (io.ReadCloser, error) {
	resp, err := c.requestFile(ctx, task, hash, projectFile(name))
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}

// requestFile requests a file of a task. part is nil, a byteRange or a projectFile.
func (c *Client) requestFile(ctx context.Context, task tasks.ID, hash string, part any) (*http.Response, error) {
	resp, err := c.do(ctx, http.MethodGet, "/v1/tasks/"+task.String()+"/files/"+hash, nil, part)

	var rejected *schema.Error
	lacksRoute := errors.As(err, &rejected) && rejected.Code == schema.CodeNotFound
	if !lacksRoute {
		return resp, err
	}

	// The oldest agents serve the files of their own tasks as blobs.
	resp, blobErr := c.do(ctx, http.MethodGet, "/v1/blobs/"+hash, nil, part)
	if blobErr != nil {
		return nil, err
	}
	return resp, nil
}

// GetSelection returns a tree that a task has made, with the contents of only some files. Agents up to release 5 reject the request.
func (c *Client) GetSelection(ctx context.Context, task tasks.ID, r schema.SelectionRequest) (io.ReadCloser, error) {
	resp, err := c.do(ctx, http.MethodPost, "/v1/tasks/"+task.String()+"/selection", nil, r)
	if err != nil {
		return nil, err
	}
	return &body{resp.Body, c, ctx}, nil
}
