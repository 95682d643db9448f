package client

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"github.com/scagent/scagent/tasks/store/stream"
)

// WatchStream is for scagent's own use. It makes the named stream an offer, which the agent keeps
// until WatchStream returns. It calls update at once, and whenever a task has read more.
func (c *Client) WatchStream(ctx context.Context, name string, update func(stream.Progress)) error {
	body, err := c.open(ctx, "/v1/streams/"+name+"/progress", url.Values{"follow": {"true"}})
	if err != nil {
		return err
	}
	defer body.Close()

	for lines := json.NewDecoder(body); ; {
		var p stream.Progress
		if err := lines.Decode(&p); err != nil {
			return err
		}
		update(p)
	}
}

// StreamProgress is for scagent's own use. It says how much of an offered stream a task has read.
func (c *Client) StreamProgress(ctx context.Context, name string) (stream.Progress, error) {
	return ask[stream.Progress](ctx, c, http.MethodGet, "/v1/streams/"+name+"/progress", nil, nil)
}
