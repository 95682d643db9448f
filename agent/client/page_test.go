package client

import (
	"bufio"
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/server"
	"github.com/scagent/scagent/test/harness/apitest"
)

func TestProxyForwardsBrowserRequests(t *testing.T) {
	b := apitest.New(t, run)
	c := ForHandler(server.NewHandler(b, server.Options{})) // rejects requests that look like those of a browser
	defer c.Close()
	srv := httptest.NewServer(c.Proxy())
	defer srv.Close()
	r, err := http.NewRequestWithContext(t.Context(), "GET", srv.URL+"/v1/events", nil)
	if err != nil {
		t.Fatal(err)
	}
	for name, value := range map[string]string{"Origin": srv.URL, "Sec-Fetch-Site": "same-origin", "Sec-Fetch-Mode": "cors", "Cookie": "a=b", "Authorization": "Bearer x"} {
		r.Header.Set(name, value)
	}
	resp, err := http.DefaultClient.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != 200 || resp.Header.Get("Content-Type") != "text/event-stream" || len(resp.Header.Values("Content-Security-Policy")) != 0 {
		t.Fatalf("events are answered %s with %v", resp.Status, resp.Header)
	}
	lines := bufio.NewScanner(resp.Body)
	lines.Scan() // the stream is there
	b.Feed().Append(api.Event{Event: "build.done"})
	for lines.Scan() && !strings.Contains(lines.Text(), "build.done") {
	}
	if lines.Err() != nil {
		t.Errorf("the event did not come while the stream goes on: %v", lines.Err())
	}
}

func TestProxyReportsMissingAgent(t *testing.T) {
	c := NewDial("here", func(context.Context) (net.Conn, error) { return nil, errors.New("refused") })
	w := httptest.NewRecorder()
	c.Proxy().ServeHTTP(w, httptest.NewRequest("GET", "/v1/info", nil))
	b, _ := io.ReadAll(w.Body)
	if w.Code != 502 || !strings.Contains(string(b), `"code":"no_agent"`) || !strings.Contains(string(b), "can't reach an agent at here") {
		t.Errorf("answer is %d %s; want 502 and why", w.Code, b)
	}
}
