package client

import (
	"context"
	"io"
	"net/http"
)

// Backup returns a consistent copy of the agent's state directory as a tar archive, whose last file is node.key. Only the
// user of the agent and root may call it, over the socket. The caller must close the archive.
func (c *Client) Backup(ctx context.Context) (io.ReadCloser, error) {
	resp, err := c.do(ctx, http.MethodGet, "/v1/backup", nil, nil)
	if err != nil {
		return nil, err
	}
	return resp.Body, nil
}
