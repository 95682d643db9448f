package worker

import (
	"context"
	"io"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	"github.com/scagent/scagent/tasks/wire"
)

// A service manager may send SIGTERM to the agent and to the programs of its tasks at once.
func TestProgramTerminatedWithAgentCountsAsStopped(t *testing.T) {
	for drain, want := range map[time.Duration]string{-time.Second: "result 1 busy", endWait / 2: "result 1 busy", 2 * endWait: "result 1 signal"} {
		inRig(t, 1, func(c *Config) {
			c.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome {
				time.Sleep(10 * time.Second) // of the bubble
				return tasks.Outcome{Code: tasks.Signalled, Signal: "SIGTERM"}
			})
		}, func(t *testing.T, r *rig) {
			l, h := r.link("a")
			offer(l, "a", 1)
			expect(t, h, "started 1")
			time.Sleep(10*time.Second + drain) // of the bubble
			r.w.Drain(t.Context())
			expect(t, h, want)
		})
	}
}

func TestCancelledRunnerKeepsSlotUntilItReturns(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(10 * time.Second) // of the bubble: it ignores the cancellation
			return tasks.Outcome{Code: tasks.Cancelled}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1)
		l.SendCancel(key("a", 1), tasks.StopCancel)
		offer(l, "a", 2)
		expect(t, h, "started 1")
		time.Sleep(9 * time.Second) // of the bubble
		expect(t, h, "")
		time.Sleep(2 * time.Second) // of the bubble
		expect(t, h, "result 1 cancelled, started 2")
	})
}

func TestRunnerPanicFailsAttempt(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome { panic("oh") })
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1)
		expect(t, h, "result 1 panic")
		if ld := r.w.Load(); ld.Busy != 0 {
			t.Errorf("load = %+v, want no busy slot", ld)
		}
	})
}

// It is no fault of the worker if standard input does not arrive in time.
func TestStopWhileFetchingStdin(t *testing.T) {
	for _, c := range []struct {
		name string
		stop func(l *wire.Link)
		want string
	}{
		{"timeout", func(*wire.Link) {}, "started 1, result 1 timeout"},
		{"cancel", func(l *wire.Link) { l.SendCancel(key("a", 1), tasks.StopCancel) }, "started 1, result 1 cancelled"},
	} {
		t.Run(c.name, func(t *testing.T) {
			inRig(t, 1, func(cfg *Config) {
				cfg.Open = func(ctx context.Context, _ string, _ *tasks.Content, _ blob.Kin) (io.ReadCloser, error) {
					<-ctx.Done()
					return nil, context.Cause(ctx)
				}
			}, func(t *testing.T, r *rig) {
				l, h := r.link("a")
				offer(l, "a", 1, func(o *wire.Offer) {
					o.Timeout = time.Minute
					in := &tasks.Content{Blob: strings.Repeat("0", 64), Size: 1}
					o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Stdin: in})
				})
				time.Sleep(time.Second) // of the bubble
				c.stop(l)
				time.Sleep(time.Minute) // of the bubble
				expect(t, h, c.want)
			})
		})
	}
}

// A function that ends its goroutine, like testing.T.FailNow, must not keep its slot.
func TestGoexitInRunnerFailsAttempt(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			if a.N == 1 {
				runtime.Goexit()
			}
			return tasks.Outcome{}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1)
		offer(l, "a", 2)
		expect(t, h, "result 1 panic, result 2")
	})
}
