package client

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"net/http/httputil"
	"net/url"
	"strings"

	"github.com/scagent/scagent/agent/api"
)

// PageCode is for scagent's own commands. It returns a login code, which the agent's web page
// exchanges for the API token. If user isn't nil, only the OS user with that ID may use the code.
// c must connect over TCP, where the agent serves the page. The agent's socket rejects the request.
func (c *Client) PageCode(ctx context.Context, user *int) (string, error) {
	out, err := ask[api.Code](ctx, c, http.MethodPost, "/v1/codes", nil, api.CodeRequest{User: user})
	return out.Code, err
}

// Proxy returns a handler that forwards requests to the agent with this client's credentials. The
// handler has no authentication, so the caller must authenticate the requests first.
func (c *Client) Proxy() http.Handler {
	base, err := url.Parse(c.base)
	if err != nil {
		panic("client: its own URL cannot be read: " + err.Error())
	}

	return &httputil.ReverseProxy{
		Transport: c.http.Transport,
		Rewrite: func(r *httputil.ProxyRequest) {
			r.SetURL(base)

			// The API on a socket rejects requests of browsers.
			for name := range r.Out.Header {
				if strings.HasPrefix(name, "Sec-") {
					r.Out.Header.Del(name)
				}
			}
			for _, name := range []string{"Origin", "Referer", "Cookie", "Authorization"} {
				r.Out.Header.Del(name)
			}

			if c.token.text != "" {
				r.Out.Header.Set("Authorization", "Bearer "+c.token.text)
			}
		},
		ModifyResponse: func(r *http.Response) error {
			for _, name := range []string{"X-Content-Type-Options", "Cache-Control", "Content-Security-Policy", "Referrer-Policy"} {
				r.Header.Del(name) // the server in front of this handler sets them
			}
			return nil
		},
		ErrorHandler: func(w http.ResponseWriter, r *http.Request, err error) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(http.StatusBadGateway)

			noAgent := &api.Error{Code: api.CodeNoAgent, Message: c.failed(r.Context(), err).Error()}
			json.NewEncoder(w).Encode(api.ErrorBody{Error: noAgent})
		},
		ErrorLog: log.New(io.Discard, "", 0), // would only report streams that break when the agent stops
	}
}
