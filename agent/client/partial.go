package client

import (
	"context"
	"fmt"
	"io"
	"net/http"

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
	resp, err := c.do(ctx, http.MethodGet, "/v1/tasks/"+task.String()+"/files/"+hash, nil, from)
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
