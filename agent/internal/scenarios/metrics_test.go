//go:build integration

package scenarios

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"regexp"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/prometheus/client_golang/prometheus/testutil/promlint"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// metricsOf returns the answer to /metrics of an agent's API: the whole text, and the
// values of the metrics of scagent by name and labels.
func metricsOf(t *testing.T, a *agent.Agent) (text string, values map[string]string) {
	t.Helper()
	w := httptest.NewRecorder()
	a.APIHandler().ServeHTTP(w, httptest.NewRequest("GET", "/metrics", nil))
	if w.Code != http.StatusOK {
		t.Fatalf("GET /metrics = %d: %s", w.Code, w.Body)
	}
	values = map[string]string{}
	for line := range strings.Lines(w.Body.String()) {
		if i := strings.LastIndexByte(line, ' '); strings.HasPrefix(line, "scagent_") {
			values[line[:i]] = strings.TrimSpace(line[i:])
		}
	}
	return w.Body.String(), values
}

func TestMetricsMatchActivity(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		nap := tasks.NewFunc("nap", func(context.Context, any) (int, error) {
			time.Sleep(2 * time.Second) // of the bubble
			return 0, nil
		})
		fail := tasks.NewFunc("fail", func(context.Context, any) (int, error) { return 0, errors.New("no") })
		c := agenttest.New(t, 3, agenttest.Setup(func(_ int, a *agent.Agent) {
			if err := a.Handle(nap, fail); err != nil {
				t.Fatal(err)
			}
		}))
		c.WaitMembers(t)
		for _, name := range []string{"nap", "fail"} {
			run, err := c.Agent(1).Submit(t.Context(), tasks.Submission{Task: tasks.Task{Kind: tasks.Function, Name: name}, Target: tasks.Target{On: []string{"n2"}}, Options: tasks.DefaultOptions()})
			if err != nil {
				t.Fatal(err)
			}
			if _, err := run.Wait(t.Context()); err != nil {
				t.Fatal(err)
			}
		}
		c.Kill(3)
		time.Sleep(time.Minute) // of the bubble

		_, master := metricsOf(t, c.Agent(1))
		_, worker := metricsOf(t, c.Agent(2))
		for _, want := range []struct {
			at     map[string]string
			metric string
			value  string
		}{
			{master, `scagent_members{status="alive"}`, "2"},
			{master, `scagent_members{status="failed"}`, "1"},
			{master, `scagent_pool_slots`, "4"},
			{master, `scagent_tasks{state="queued"}`, "0"},
			{master, `scagent_tasks_ended_total{kind="function",reason="ok",state="done"}`, "1"},
			{master, `scagent_tasks_ended_total{kind="function",reason="failed",state="failed"}`, "1"},
			{master, `scagent_task_wait_seconds_count{kind="function"}`, "2"},
			{master, `scagent_task_wait_seconds_bucket{kind="function",le="1"}`, "2"},
			{master, `scagent_gossip_health_score`, "0"},
			{worker, `scagent_slots`, "2"},
			{worker, `scagent_slots_busy`, "0"},
			{worker, `scagent_available`, "1"},
			{worker, `scagent_attempt_run_seconds_count{kind="function",outcome="ok"}`, "1"},
			{worker, `scagent_attempt_run_seconds_sum{kind="function",outcome="ok"}`, "2"},
			{worker, `scagent_attempt_run_seconds_bucket{kind="function",outcome="ok",le="1"}`, "0"},
			{worker, `scagent_attempt_run_seconds_bucket{kind="function",outcome="ok",le="5"}`, "1"},
			{worker, `scagent_attempt_run_seconds_count{kind="function",outcome="failed"}`, "1"},
		} {
			if got := want.at[want.metric]; got != want.value {
				t.Errorf("%s = %q, want %s", want.metric, got, want.value)
			}
		}
		if n := worker[`scagent_link_bytes_total{direction="in"}`]; n == "" || n == "0" {
			t.Errorf("scagent_link_bytes_total in = %q, want above 0: tasks came", n)
		}
	})
}

func TestMetricsFollowPrometheusRules(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		text, _ := metricsOf(t, agenttest.New(t, 1).Agent(1))
		problems, err := promlint.New(strings.NewReader(text)).Lint()
		if err != nil || len(problems) > 0 {
			t.Errorf("promlint finds %v, %v; want nothing", problems, err)
		}
		for _, help := range regexp.MustCompile(`(?m)^# HELP scagent_.*$`).FindAllString(text, -1) {
			if !regexp.MustCompile(`^# HELP scagent_[a-z_]+ [A-Z0-9].*\.$`).MatchString(help) {
				t.Errorf("%s: want a name and a sentence", help)
			}
		}
	})
}

// notes are lines of a log.
type notes struct {
	mu sync.Mutex
	b  bytes.Buffer
}

func (n *notes) Write(p []byte) (int, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.b.Write(p)
}

func (n *notes) find(t *testing.T, pattern string) string {
	t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	m := regexp.MustCompile(pattern).FindStringSubmatch(n.b.String())
	if m == nil {
		t.Fatalf("the log has no %s:\n%s", pattern, n.b.String())
	}
	return m[1]
}

func TestMetricsAddressServesOnlyMetrics(t *testing.T) {
	var said notes
	c := agenttest.Loopback(t, 1, agenttest.Option(func(_ int, cfg *agent.Config) {
		cfg.Metrics, cfg.Logger = "127.0.0.1:0", log.New(&said, "", 0)
	}))
	url := said.find(t, `serving metrics: url=(http://127\.0\.0\.1:\d+)/metrics\n`)
	for _, want := range []struct {
		path, body string
		status     int
	}{
		{"/metrics", "scagent_slots 2\n", http.StatusOK},
		{"/", `there is no GET "/" here: expected GET /metrics` + "\n", http.StatusNotFound},
		{"/v1/info", `there is no GET "/v1/info" here: expected GET /metrics` + "\n", http.StatusNotFound},
	} {
		r, err := http.Get(url + want.path)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(r.Body)
		r.Body.Close()
		if err != nil || r.StatusCode != want.status || !strings.Contains(string(body), want.body) || want.status != http.StatusOK && string(body) != want.body {
			t.Errorf("GET %s = %d, %v:\n%s\nwant %d with %q", want.path, r.StatusCode, err, body, want.status, want.body)
		}
	}
	if r, err := http.Post(url+"/metrics", "text/plain", nil); err != nil || r.StatusCode != http.StatusNotFound {
		t.Errorf("POST /metrics = %v, %v; want 404", r, err)
	}
	http.DefaultClient.CloseIdleConnections()
	c.Agent(1).Close()
	if conn, err := net.Dial("tcp", strings.TrimPrefix(url, "http://")); err == nil {
		conn.Close()
		t.Error("the metrics are served after Close")
	}
}

func TestInvalidMetricsAddressError(t *testing.T) {
	taken, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer taken.Close()
	for addr, want := range map[string]string{
		taken.Addr().String(): fmt.Sprintf("-metrics: %s is already in use; hint: choose another port, or 0 for any free port", taken.Addr()),
		"9464":                `-metrics "9464": expected ADDR:PORT, such as 127.0.0.1:9464, or :9464 for all addresses`,
		"127.0.0.1:http":      `-metrics "127.0.0.1:http": expected ADDR:PORT, such as 127.0.0.1:9464, or :9464 for all addresses`,
	} {
		cfg := agent.DefaultConfig()
		cfg.Cluster, cfg.Temporary, cfg.Multicast, cfg.Bind, cfg.Metrics = "test-metrics", true, false, "127.0.0.1:0", addr
		cfg.Roles = []membership.Role{membership.RoleMaster}
		a, err := agent.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := a.Start(t.Context()); err == nil || err.Error() != want {
			t.Errorf("Start with Metrics %q = %v, want %s", addr, err, want)
		}
		a.Close()
	}
}
