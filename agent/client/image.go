package client

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// Platforms returns the platforms, such as linux/amd64, that a container image must support to run
// on the target. These are the platforms of the matching workers or, if no worker matches, of all
// members.
func (c *Client) Platforms(ctx context.Context, target tasks.Target) (api.Platforms, error) {
	return ask[api.Platforms](ctx, c, http.MethodPost, "/v1/platforms", nil, api.PlatformsRequest{Target: target})
}

// HasLayer reports whether the agent has the image layer with this hash. If so, the agent keeps the
// layer for the next few minutes. If only the keepers have the layer, the agent first copies it
// from them.
func (c *Client) HasLayer(ctx context.Context, hash string) (bool, error) {
	return c.keepsBlob(ctx, "/v1/layers/"+hash)
}

// keepsBlob posts to a route that makes the agent keep a blob, and reports whether the agent has
// the blob.
func (c *Client) keepsBlob(ctx context.Context, route string) (bool, error) {
	err := c.call(ctx, http.MethodPost, route, nil)

	var refusal *api.Error
	if errors.As(err, &refusal) && refusal.Code == api.CodeUnknownBlob {
		return false, nil
	}
	return err == nil, err
}

// PutLayer uploads an image layer, and returns its hash. The agent keeps the layer as long as its
// cache has space. size is the layer's size in bytes, or 0 if it is unknown.
func (c *Client) PutLayer(ctx context.Context, r io.Reader, size int64) (hash string, err error) {
	from := &source{r: r}
	out, err := ask[api.Blob](ctx, c, http.MethodPut, "/v1/layers", nil, upload{from, size})
	return out.Blob, from.blame(ctx, err)
}
