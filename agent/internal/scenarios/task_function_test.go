//go:build integration

package scenarios

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"runtime"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/test/harness/suite"
)

var showMetadata = tasks.NewFunc("metadata", func(ctx context.Context, _ int) (string, error) { return fmt.Sprint(tasks.Metadata(ctx)), nil })

func TestMiddlewareRunsAroundRegisteredFunctions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var steps []string
		layer := func(name string) tasks.Middleware {
			return func(ctx context.Context, next func(context.Context) error) error {
				steps = append(steps, fmt.Sprint(name, " ", tasks.FromContext(ctx).Function, " ", tasks.Metadata(ctx)["by"]))
				if err := next(tasks.WithMetadata(ctx, map[string]string{"by": name})); err != nil {
					return fmt.Errorf("%s: %w", name, err)
				}
				return nil
			}
		}
		a := agenttest.New(t, 1, agentlab.WithAdd, func(_ int, a *agent.Agent) {
			a.Handle(showMetadata)
			a.Use(layer("outer"), layer("inner"))
		}).Agent(1)
		ctx := tasks.WithMetadata(t.Context(), map[string]string{"by": "caller"})
		if got, err := showMetadata.Call(ctx, a, tasks.Any(), 0); got != "map[by:inner]" || err != nil {
			t.Errorf("the function saw %q, %v; want the metadata of the inner middleware", got, err)
		}
		if _, err := tasks.NewFunc[int, int]("scagent.echo", nil).Call(ctx, a, tasks.Any(), 0); err != nil {
			t.Error(err)
		}
		if want := []string{"outer metadata caller", "inner metadata outer"}; !slices.Equal(steps, want) {
			t.Errorf("steps = %q, want %q", steps, want)
		}
		if _, err := agentlab.Add.Call(ctx, a, tasks.Any(), agentlab.Pair{A: -1}); err == nil || !strings.HasSuffix(err.Error(), "outer: inner: a is negative") {
			t.Errorf("Call = %v, want the error of the middleware", err)
		}
		if a.Use(layer("late")) == nil {
			t.Error("Use after Start has no error")
		}
	})
}

func TestMetadataTravelsThroughCallsAndJobs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var c *agenttest.Cluster
		relay := tasks.NewFunc("relay", func(ctx context.Context, _ int) (string, error) {
			return showMetadata.Call(ctx, c.Agent(2), tasks.On("n1"), 0)
		})
		type spanKey struct{}
		c = agenttest.New(t, 2, func(_ int, a *agent.Agent) { a.Handle(relay, showMetadata) }, func(_ int, cfg *agent.Config) {
			cfg.Propagate = func(ctx context.Context, m map[string]string) {
				if span, ok := ctx.Value(spanKey{}).(string); ok {
					m["span"] = span
				}
			}
		})
		c.WaitMembers(t)
		ctx := tasks.WithMetadata(context.WithValue(t.Context(), spanKey{}, "s"), map[string]string{"tenant": "7"})
		if got, err := relay.Call(ctx, c.Agent(1), tasks.On("n2"), 0); got != "map[span:s tenant:7]" || err != nil {
			t.Errorf("Call = %q, %v", got, err)
		}
		job, err := relay.Enqueue(ctx, c.Agent(1), 0, tasks.JobOptions{Metadata: map[string]string{"Tenant": "8"}})
		if got, _ := job.Wait(ctx); got != "map[Tenant:8 span:s tenant:7]" || err != nil {
			t.Errorf("the job saw %q, %v", got, err)
		}
	})
}

func TestTraceContextReachesProcesses(t *testing.T) {
	t.Parallel()
	if runtime.GOOS == "windows" {
		t.Skip("the task is a line for /bin/sh")
	}
	ctx := tasks.WithMetadata(t.Context(), map[string]string{tasks.TraceParent: "00-1-2-01", tasks.TraceState: "a=b", "other": "x"})
	r, err := agenttest.New(t, 1).Agent(1).Call(ctx, tasks.Task{Kind: tasks.Command, Shell: "echo $TRACEPARENT $TRACESTATE $OTHER"}, tasks.Any())
	if string(r.Stdout) != "00-1-2-01 a=b\n" || err != nil {
		t.Errorf("the process printed %q, %v", r.Stdout, err)
	}
}

func TestRetryAfterSetsDelay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var starts []time.Time
		busy := tasks.NewFunc("busy", func(context.Context, int) (int, error) {
			starts = append(starts, time.Now())
			return 0, tasks.RetryAfter(time.Minute, errors.New("busy"))
		})
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(busy)...).Agent(1)
		_, err := busy.With(tasks.CallOptions{Retry: 1}).Call(t.Context(), a, tasks.Any(), 0)
		if len(starts) != 2 || starts[1].Sub(starts[0]).Truncate(time.Second) != time.Minute || !errors.Is(err, tasks.ErrFailed) || errors.As(err, new(*tasks.CodedError)) {
			t.Errorf("Call = %v after starts at %v; want two, a minute apart", err, starts)
		}
	})
}

func TestCodedErrorReachesCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("f", func(context.Context, int) (int, error) { return 0, tasks.Coded("quota", errors.New("too much"), 7) })
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...).Agent(1)
		_, err := f.Call(t.Context(), a, tasks.Any(), 0)
		agentlab.WantQuota(t, err)
		_, err = agentlab.Enqueue(t, a, f, 0, tasks.JobOptions{}).Wait(t.Context())
		agentlab.WantQuota(t, err)
	})
}

func TestFailingFunctionIsCalledAsOptionsSay(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		f := tasks.NewFunc("f", func(context.Context, int) (int, error) { return int(calls.Add(1)), errors.New("declined") })
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...).Agent(1)
		retried := f.With(tasks.CallOptions{Retry: 2})
		for _, c := range []struct {
			name string
			with tasks.CallOptions
			want int32
		}{
			{"options add up", tasks.CallOptions{Timeout: time.Minute}, 3},
			{"the later option counts", tasks.CallOptions{Retry: 1}, 2},
			{"at most once has no retries", tasks.CallOptions{AtMostOnce: true}, 1},
		} {
			retried.With(c.with).Call(t.Context(), a, tasks.Any(), 0)
			if got := calls.Swap(0); got != c.want {
				t.Errorf("%s: %d calls, want %d", c.name, got, c.want)
			}
		}
	})
}

func TestArgumentOfAnotherTypeIsNotRetried(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(agentlab.Add)...).Agent(1)
		old := tasks.NewFunc[string, int]("add", nil).With(tasks.CallOptions{Retry: 2})
		_, called := old.Call(t.Context(), a, tasks.Any(), "x")
		_, waited := agentlab.Enqueue(t, a, old, "x", tasks.JobOptions{}).Wait(t.Context())
		for _, err := range []error{called, waited} {
			if e := (*tasks.RunError)(nil); !errors.As(err, &e) || e.Attempt != 1 || !errors.Is(err, tasks.ErrNeverStarted) || errors.Is(err, tasks.ErrFailed) {
				t.Errorf("the error is %#v, want ErrNeverStarted after one attempt", err)
			}
		}
	})
}

func TestResultOfRunningTaskSaysSo(t *testing.T) {
	t.Parallel()
	_, err := agentlab.Add.Result(&tasks.Result{State: tasks.StateRunning})
	if !errors.Is(err, tasks.ErrOutcomeUnknown) || !strings.HasSuffix(err.Error(), "it is still running") {
		t.Errorf("Result = %v", err)
	}
}

func TestTrustNamesUserOfFunctions(t *testing.T) {
	suite.Requires(t, suite.OtherUsers)
	c := agenttest.Loopback(t, 2, agentlab.WithAdd, agentlab.WithPolicy(agent.EmbeddedConfig().Policy))
	for i, want := range []string{"as user nobody, and registered functions as user root", "can call functions here as user root"} {
		if got := c.Agent(i + 1).Info().Trust; !strings.HasSuffix(got, want) {
			t.Errorf("Trust = %q, want %q", got, want)
		}
	}
}

func TestTemporaryAgentLocksAndKeepsStateDir(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var cfg agent.Config
		c := agenttest.New(t, 1, agenttest.KeepState(t), func(_ int, own *agent.Config) { cfg = *own })
		second, err := agent.New(cfg)
		if err != nil {
			t.Fatal(err)
		}
		if err := second.Start(t.Context()); err == nil || !strings.Contains(err.Error(), cfg.StateDir) {
			t.Errorf("Start of a second agent in the directory = %v", err)
		}
		c.Kill(1)
		if files, err := os.ReadDir(cfg.StateDir); len(files) == 0 {
			t.Errorf("the state directory is empty: %v", err)
		}
	})
}

func TestPageServesOwnSiteBelowPrefix(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		page := agenttest.New(t, 1).Agent(1).Page("/admin/jobs/")
		for _, c := range []struct {
			name, method, path, origin, site string
			want                             int
		}{
			{"the page", "GET", "/admin/jobs/", "", "none", 200},
			{"the page after a login elsewhere", "GET", "/admin/jobs/", "", "cross-site", 200},
			{"the API without a token", "GET", "/admin/jobs/v1/members", "", "same-origin", 200},
			{"a change", "PUT", "/admin/jobs/v1/data", "https://app.test", "same-origin", 200},
			{"a change behind a proxy", "PUT", "/admin/jobs/v1/data", "https://front.test", "same-origin", 200},
			{"outside the prefix", "GET", "/v1/members", "", "same-origin", 404},
			{"another site reads", "GET", "/admin/jobs/v1/members", "https://other.test", "cross-site", 403},
			{"a sibling site changes", "PUT", "/admin/jobs/v1/data", "https://other.app.test", "same-site", 403},
			{"another site changes without Sec-Fetch-Site", "PUT", "/admin/jobs/v1/data", "http://other.test", "", 403},
		} {
			r := httptest.NewRequest(c.method, c.path, strings.NewReader("{}"))
			r.Host, r.Header = "app.test", http.Header{"Content-Type": {"application/json"}}
			for name, value := range map[string]string{"Origin": c.origin, "Sec-Fetch-Site": c.site} {
				if value != "" {
					r.Header.Set(name, value)
				}
			}
			w := httptest.NewRecorder()
			if page.ServeHTTP(w, r); w.Code != c.want {
				t.Errorf("%s: %d %.200s, want %d", c.name, w.Code, w.Body, c.want)
			}
		}
	})
}

// A page of another site can make a browser send a form, with the cookie of the login.
func TestPageRejectsForms(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		r := httptest.NewRequest("POST", "/jobs/v1/tasks", strings.NewReader(`{"task":{"kind":"function","name":"scagent.noop"}}`))
		r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
		w := httptest.NewRecorder()
		agenttest.New(t, 1).Agent(1).Page("/jobs/").ServeHTTP(w, r)
		if w.Code != http.StatusUnsupportedMediaType {
			t.Errorf("%d %.200s, want %d", w.Code, w.Body, http.StatusUnsupportedMediaType)
		}
	})
}
