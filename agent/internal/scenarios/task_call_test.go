//go:build integration

package scenarios

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/agent"
	"github.com/scagent/scagent/agent/agenttest"
	"github.com/scagent/scagent/agent/internal/agentlab"
	"github.com/scagent/scagent/tasks"
)

func TestDeadlineTravelsWithCall(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		type saw struct {
			Left    time.Duration
			Expired bool
		}
		ended := make(chan saw, 1)
		f := tasks.NewFunc("wait", func(ctx context.Context, _ int) (int, error) {
			at, _ := ctx.Deadline()
			s := saw{Left: time.Until(at)}
			<-ctx.Done()
			s.Expired = errors.Is(ctx.Err(), context.DeadlineExceeded)
			ended <- s
			return 0, ctx.Err()
		})
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := f.Call(ctx, c.Agent(1), tasks.Any(), 1)
		var e *tasks.RunError
		if !errors.As(err, &e) || !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, tasks.ErrTimeout) || !errors.Is(err, tasks.ErrOutcomeUnknown) || errors.Is(err, tasks.ErrFailed) || e.Worker != "n2" {
			t.Errorf("Call = %v; want a RunError that says that it ran on n2 and its time was up", err)
		}
		if s := <-ended; s.Left <= 4*time.Second || s.Left > 5*time.Second || !s.Expired {
			t.Errorf("the function had %v left, and its context ended by its deadline: %v", s.Left, s.Expired)
		}
	})
}

// The worker and the caller notice the deadline at the same moment, in either order.
func TestExpiredCallAlwaysMatchesDeadlineExceeded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("wait", func(ctx context.Context, _ int) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		})
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		for range 300 {
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Millisecond)
			_, err := f.Call(ctx, c.Agent(1), tasks.Any(), 1)
			cancel()
			if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, tasks.ErrTimeout) {
				t.Fatalf("Call = %v; want one that matches context.DeadlineExceeded and ErrTimeout", err)
			}
		}
	})
}

// A function that returns at the very moment of the deadline has either a result or an error.
func TestCallEndsWithDeadline(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("sleep", func(_ context.Context, d time.Duration) (int, error) {
			time.Sleep(d)
			return 7, nil
		})
		c := agenttest.New(t, 1, agenttest.Setup(func(_ int, a *agent.Agent) { a.Handle(f) }))
		c.WaitMembers(t)
		results := 0
		for range 200 {
			ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
			n, err := f.Call(ctx, c.Agent(1), tasks.Any(), 50*time.Millisecond)
			cancel()
			if n == 7 && err == nil {
				results++
			} else if !errors.Is(err, context.DeadlineExceeded) && !errors.Is(err, tasks.ErrTimeout) {
				t.Fatalf("Call = %d, %v", n, err)
			}
		}
		t.Logf("%d of 200 calls had a result", results)
	})
}

func TestExpiredCallNeverStarted(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("wait", func(ctx context.Context, d time.Duration) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		})
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		busy, stop := context.WithCancel(t.Context())
		defer stop()
		for range 2 { // occupies all slots
			go f.Call(busy, c.Agent(1), tasks.Any(), 0)
		}
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := f.With(tasks.CallOptions{AtMostOnce: true}).Call(ctx, c.Agent(1), tasks.Any(), 0)
		if !errors.Is(err, context.DeadlineExceeded) || !errors.Is(err, tasks.ErrNeverStarted) || !strings.Contains(err.Error(), "all slots are busy") {
			t.Errorf("Call = %v; want one that never started, because all slots are busy", err)
		}
	})
}

func TestCancelCauseIsKept(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("wait", func(ctx context.Context, _ int) (int, error) {
			<-ctx.Done()
			return 0, ctx.Err()
		})
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		enough := errors.New("the user closed the window")
		ctx, cancel := context.WithCancelCause(t.Context())
		time.AfterFunc(time.Second, func() { cancel(enough) })
		_, err := f.Call(ctx, c.Agent(1), tasks.Any(), 1)
		if !errors.Is(err, enough) || !errors.Is(err, context.Canceled) || !errors.Is(err, tasks.ErrCancelled) {
			t.Errorf("Call = %v; want the cause", err)
		}
	})
}

func TestCallReportsDeadWorker(t *testing.T) {
	t.Parallel()
	for name, target := range map[string]tasks.Target{"any": tasks.Any(), "named": tasks.On("n2")} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				f := tasks.NewFunc("wait", func(ctx context.Context, _ int) (int, error) {
					<-ctx.Done()
					return 0, ctx.Err()
				})
				c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
				c.WaitMembers(t)
				time.AfterFunc(time.Second, func() { c.Kill(2) })
				began := time.Now()
				_, err := f.Call(t.Context(), c.Agent(1), target, 1)
				if !errors.Is(err, tasks.ErrOutcomeUnknown) || !strings.Contains(err.Error(), `"n2"`) {
					t.Errorf("Call = %v; want one that says that n2 was lost", err)
				}
				if took := time.Since(began); took > 40*time.Second {
					t.Errorf("that took %v", took)
				}
			})
		})
	}
}

func TestFunctionEndsWithItsCaller(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		ended := make(chan time.Time, 1)
		f := tasks.NewFunc("wait", func(ctx context.Context, _ int) (int, error) {
			<-ctx.Done()
			ended <- time.Now()
			return 0, ctx.Err()
		})
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		go f.Call(t.Context(), c.Agent(1), tasks.Any(), 1)
		time.Sleep(time.Second)
		c.Kill(1)
		killed := time.Now()
		if took := (<-ended).Sub(killed); took < 2*time.Second || took > 10*time.Second {
			t.Errorf("the function ended %v after its caller; want about the lease, 3 s", took)
		}
	})
}

func TestCallOptions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		f := tasks.NewFunc("flaky", func(_ context.Context, final bool) (int, error) {
			n := calls.Add(1)
			err := errors.New("not yet")
			switch {
			case final:
				return 0, tasks.NoRetry(err)
			case n < 3:
				return 0, err
			}
			return int(n), nil
		})
		c := agenttest.New(t, 3, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		retry := f.With(tasks.CallOptions{Retry: 5, RetryWait: time.Millisecond})
		if n, err := retry.Call(t.Context(), c.Agent(1), tasks.Where(`name matches "^n"`), false); n != 3 || err != nil {
			t.Errorf("Call = %d, %v; want 3 from the third attempt", n, err)
		}
		calls.Store(0)
		if _, err := retry.Call(t.Context(), c.Agent(1), tasks.Any(), true); !errors.Is(err, tasks.ErrFailed) || calls.Load() != 1 {
			t.Errorf("a function that says not to retry was called %d times: %v", calls.Load(), err)
		}
		short := f.With(tasks.CallOptions{Slots: 9, WaitWorkers: time.Second})
		if _, err := short.Call(t.Context(), c.Agent(1), tasks.Any(), false); !errors.Is(err, tasks.ErrNoMatch) {
			t.Errorf("a call that takes 9 slots = %v, want ErrNoMatch", err)
		}
	})
}

func TestFunctionKnowsItsTask(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("who", func(ctx context.Context, _ int) ([]string, error) {
			i := tasks.FromContext(ctx)
			i.Logger.Info("here I am")
			return []string{i.Node, i.Caller, i.Task.String()}, nil
		})
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		got, err := f.Call(t.Context(), c.Agent(1), tasks.Any(), 1)
		if err != nil || got[0] != "n2" || got[1] != "n1" || len(got[2]) != 26 {
			t.Errorf("Call = %q, %v", got, err)
		}
		if i := tasks.FromContext(t.Context()); i.Logger == nil || !i.Task.IsZero() {
			t.Errorf("FromContext outside of a task = %+v, want a logger and no task", i)
		}
	})
}

func TestLargeValuesTravel(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		f := tasks.NewFunc("twice", func(_ context.Context, b []byte) ([]byte, error) { return append(b, b...), nil })
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(f)...)
		c.WaitMembers(t)
		in := make([]byte, 5<<20)
		in[3] = 7
		out, err := f.Call(t.Context(), c.Agent(1), tasks.Any(), in)
		if err != nil || len(out) != 2*len(in) || out[len(in)+3] != 7 {
			t.Errorf("Call returned %d bytes, %v", len(out), err)
		}
		task, err := f.Task(in)
		if err != nil {
			t.Fatal(err)
		}
		run, err := c.Agent(1).Submit(t.Context(), tasks.Submission{Task: task, Target: tasks.All(), Options: tasks.DefaultOptions()})
		if err != nil {
			t.Fatal(err)
		}
		for r := range run.Results(t.Context()) {
			if out, err := f.Result(&r); err != nil || len(out) != 2*len(in) {
				t.Errorf("Result returned %d bytes, %v", len(out), err)
			}
		}
	})
}
