package client

import (
	"context"
	"errors"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// Platforms returns the platforms for which a task with this target needs variants of its image. These are the
// platforms of the workers that match. If none matches, they are those of all members.
func (c *Client) Platforms(ctx context.Context, target tasks.Target) (schema.Platforms, error) {
	return ask[schema.Platforms](ctx, c, http.MethodPost, "/v1/platforms", nil, schema.PlatformsRequest{Target: target})
}

// HasLayer reports whether the agent has the layer of an image, and makes it keep the layer for the next minutes.
// The agent copies a layer that only the keepers have.
func (c *Client) HasLayer(ctx context.Context, hash string) (bool, error) {
	return c.keepsBlob(ctx, "/v1/layers/"+hash)
}

// keepsBlob posts to a route that keeps a blob, and reports whether the agent has that.
func (c *Client) keepsBlob(ctx context.Context, route string) (bool, error) {
	err := c.call(ctx, http.MethodPost, route, nil)

	var refusal *schema.Error
	if errors.As(err, &refusal) && refusal.Code == schema.CodeUnknownBlob {
		return false, nil
	}
	return err == nil, err
}

// PutLayer is PutBlob for the layer of an image, which the agent keeps while its cache has space. A size of 0 is unknown.
func (c *Client) PutLayer(ctx context.Context, r io.Reader, size int64) (hash string, err error) {
	from := &source{r: r}
	out, err := ask[schema.Blob](ctx, c, http.MethodPut, "/v1/layers", nil, upload{from, size})
	return out.Blob, from.blame(ctx, err)
}
