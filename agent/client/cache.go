package client

import (
	"context"
	"net/http"
	"net/url"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// Caches lists what hosts have cached on disk for later tasks, or clears those caches if r.Clear is
// set. If a host doesn't answer, the Error field of its entry is set.
func (c *Client) Caches(ctx context.Context, r api.CacheRequest) ([]api.HostCache, error) {
	query := url.Values{}
	if r.All {
		query.Set("all", "1")
	}
	if len(r.On) > 0 {
		query.Set("on", strings.Join(r.On, ","))
	}

	method := http.MethodGet
	if r.Clear {
		method = http.MethodDelete
	}
	return ask[[]api.HostCache](ctx, c, method, "/v1/cache", query, nil)
}
