package tracker

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
)

// MaxAnswerBytes is the maximum size of a response that the client accepts.
const MaxAnswerBytes = 16 << 20

// Announce announces h to a tracker and returns the tracker's list. h.LastSeen is not sent. If h.Addr is
// empty, the tracker uses the request's source address. baseURL is http://host:port or https://host:port. ctx
// bounds the whole exchange. A nil client means http.DefaultClient.
func Announce(ctx context.Context, client *http.Client, baseURL string, h Host) (Hosts, error) {
	body := announcement{
		Port:      &h.Port,
		Roles:     h.Roles,
		Data:      h.Data,
		ID:        h.ID,
		Name:      h.Name,
		Available: &h.Available,
		Slots:     h.Slots,
	}
	if h.Addr != "" {
		body.Addr = &h.Addr
	}

	b, err := json.Marshal(&body)
	if err != nil {
		return Hosts{}, fmt.Errorf("announce to tracker: data is not JSON: %w", err)
	}
	if len(b) > MaxBodyBytes || len(h.Data) > MaxDataBytes {
		return Hosts{}, fmt.Errorf("announce to tracker: data is too large: %d bytes, and the limit is %d", len(h.Data), MaxDataBytes)
	}

	return exchange(ctx, client, http.MethodPost, baseURL, b)
}

// List returns the tracker's list. See Announce for the parameters.
func List(ctx context.Context, client *http.Client, baseURL string) (Hosts, error) {
	return exchange(ctx, client, http.MethodGet, baseURL, nil)
}

func exchange(ctx context.Context, client *http.Client, method, baseURL string, body []byte) (Hosts, error) {
	u, err := url.Parse(baseURL)
	isHTTP := err == nil && (u.Scheme == "http" || u.Scheme == "https")
	if !isHTTP || u.Host == "" {
		return Hosts{}, fmt.Errorf("invalid tracker URL %q: expected http://HOST:PORT or https://HOST:PORT", baseURL)
	}

	u.RawQuery = ""
	u.Fragment = ""
	if !strings.HasSuffix(u.Path, Path) {
		u = u.JoinPath(Path)
	}

	hosts, err := roundTrip(ctx, client, method, u.String(), body)
	if err != nil {
		return Hosts{}, fmt.Errorf("tracker %s: %w", u.Redacted(), err)
	}
	return hosts, nil
}

func roundTrip(ctx context.Context, client *http.Client, method, target string, body []byte) (Hosts, error) {
	req, err := http.NewRequestWithContext(ctx, method, target, bytes.NewReader(body))
	if err != nil {
		return Hosts{}, err
	}
	req.Header.Set("Accept", "application/json")
	if body != nil {
		req.Header.Set("Content-Type", "application/json")
	}

	c := *cmp.Or(client, http.DefaultClient)
	c.CheckRedirect = func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }
	resp, err := c.Do(req)
	if err != nil {
		if e := (*url.Error)(nil); errors.As(err, &e) {
			err = e.Err // exchange adds the URL
		}
		return Hosts{}, err
	}
	defer resp.Body.Close()

	b, err := io.ReadAll(io.LimitReader(resp.Body, MaxAnswerBytes+1))
	switch {
	case err != nil:
		return Hosts{}, fmt.Errorf("read the answer: %w", err)
	case len(b) > MaxAnswerBytes:
		return Hosts{}, fmt.Errorf("the response is larger than %d bytes", MaxAnswerBytes)
	case resp.StatusCode/100 == 3:
		return Hosts{}, fmt.Errorf("it redirects to %.200q; hint: use the tracker's own address", resp.Header.Get("Location"))
	case resp.StatusCode != http.StatusOK:
		return Hosts{}, statusError(resp.Status, b)
	}
	return parseHosts(b, resp.Header.Get("Content-Type"))
}

// statusError returns the error for a response with an unexpected status.
func statusError(status string, body []byte) error {
	var e errorBody
	if json.Unmarshal(body, &e) == nil && e.Error.Message != "" {
		return fmt.Errorf("%q: %.200q", status, e.Error.Message)
	}
	return fmt.Errorf("it answered %.100q, so it may not be a tracker", status)
}

// parseHosts parses a tracker's list. It omits invalid hosts.
func parseHosts(b []byte, contentType string) (Hosts, error) {
	var lists struct {
		Masters *[]json.RawMessage `json:"masters"`
		Workers *[]json.RawMessage `json:"workers"`
	}

	if err := json.Unmarshal(b, &lists); err != nil || lists.Masters == nil || lists.Workers == nil {
		return Hosts{}, fmt.Errorf("the response (%.60q) isn't a list of masters and workers, so it may not be a tracker", contentType)
	}
	return Hosts{Masters: validHosts(*lists.Masters, Master), Workers: validHosts(*lists.Workers, Worker)}, nil
}

// maxListed bounds each list that the client returns. It leaves room for the members of a pool and as many
// announced hosts.
const maxListed = 2 * MaxHosts

func validHosts(list []json.RawMessage, role string) []Host {
	hosts := make([]Host, 0, min(len(list), maxListed))
	for _, b := range list {
		if len(hosts) == maxListed {
			break
		}
		if h, ok := parseListedHost(b); ok {
			if len(h.Roles) == 0 {
				h.Roles = []string{role}
			}
			hosts = append(hosts, h)
		}
	}
	return hosts
}

// parseListedHost parses one host of a list. If optional fields are invalid, it uses only the required ones.
func parseListedHost(b []byte) (h Host, ok bool) {
	h.Available = true
	err := json.Unmarshal(b, &h) // if one field has the wrong type, the others are still set
	if err != nil || h.Validate() != nil {
		h = Host{Addr: h.Addr, Port: h.Port, Data: h.Data, Available: true}
	}
	return h, h.Validate() == nil
}
