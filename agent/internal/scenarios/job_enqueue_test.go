//go:build integration

package scenarios

import (
	"context"
	"encoding/json"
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
	"github.com/scagent/scagent/tasks/aspect/taskid"
)

func TestJobWaitsForFirstWorker(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 1, agentlab.OfferOnOthers(agentlab.Add)...)
		begin := time.Now()
		job := agentlab.Enqueue(t, c.Agent(1), agentlab.Add, agentlab.Pair{A: 2, B: 40}, tasks.JobOptions{})
		if took := time.Since(begin); took > time.Second {
			t.Errorf("Enqueue without workers took %v", took)
		}
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := job.Wait(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Wait without workers = %v, want the error of its context", err)
		}
		c.Add(t)
		if got, err := job.Wait(t.Context()); got != 42 || err != nil {
			t.Errorf("Wait = %d, %v; want 42", got, err)
		}
	})
}

func TestJobStartsAtItsTime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		now := tasks.NewFunc("now", func(context.Context, struct{}) (time.Time, error) { return time.Now(), nil })
		c := agenttest.New(t, 2, agentlab.OfferOnOthers(now)...)
		at := time.Now().Add(time.Minute)
		got, err := agentlab.Enqueue(t, c.Agent(1), now, struct{}{}, tasks.JobOptions{At: at}).Wait(t.Context())
		if late := got.Sub(at); late < 0 || late > time.Second || err != nil {
			t.Errorf("the job started at %v, %v; want %v", got, err, at)
		}
	})
}

func TestStartTimeMayHavePassed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 1, agentlab.WithAdd).Agent(1)
		o := tasks.JobOptions{At: time.Now().Add(time.Second)}
		first, err := agent.Every(t.Context(), a, "add", "1h", agentlab.Add, agentlab.Pair{}, o)
		time.Sleep(2 * time.Second)
		if again, err2 := agent.Every(t.Context(), a, "add", "1h", agentlab.Add, agentlab.Pair{}, o); again != first || err != nil || err2 != nil {
			t.Errorf("Every = %s, %v, and after its first time %s, %v; want the same schedule", first, err, again, err2)
		}
		if got, err := agentlab.Enqueue(t, a, agentlab.Add, agentlab.Pair{A: 2, B: 40}, o).Wait(t.Context()); got != 42 || err != nil {
			t.Errorf("Wait = %d, %v; want 42", got, err)
		}
	})
}

func TestWaitReportsCancelledAndUnknownJobs(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 1, agentlab.WithAdd).Agent(1)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		job := agentlab.Enqueue(t, a, agentlab.Add, agentlab.Pair{}, tasks.JobOptions{At: time.Now().Add(time.Hour)})
		time.AfterFunc(time.Second, func() { a.Cancel(job.ID, tasks.StopCancel) })
		if _, err := job.Wait(ctx); !errors.Is(err, tasks.ErrCancelled) {
			t.Errorf("Wait for a cancelled job = %v, want ErrCancelled", err)
		}
		unknown := job.ID
		unknown[len(unknown)-1] ^= 0x55
		if _, err := agentlab.Add.Job(a, unknown).Wait(ctx); !errors.Is(err, tasks.ErrUnknown) {
			t.Errorf("Wait for an unknown job = %v, want ErrUnknown", err)
		}
		schedule, err := agent.Every(ctx, a, "hourly", "1h", agentlab.Add, agentlab.Pair{}, tasks.JobOptions{})
		if err != nil {
			t.Fatal(err)
		}
		a.Cancel(schedule, tasks.StopCancel)
		if _, err := agentlab.Add.Job(a, schedule).Wait(ctx); !errors.Is(err, tasks.ErrCancelled) {
			t.Errorf("Wait for a cancelled schedule = %v, want ErrCancelled", err)
		}
	})
}

func TestStatusDoesNotWait(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		slow := tasks.NewFunc("slow", func(_ context.Context, n int) (int, error) {
			if time.Sleep(time.Minute); n == 0 {
				return 0, tasks.Coded("quota", errors.New("too much"), 7)
			}
			return n, nil
		})
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(slow)...).Agent(1)
		job := agentlab.Enqueue(t, a, slow, 42, tasks.JobOptions{At: time.Now().Add(30 * time.Second)})
		failing := agentlab.Enqueue(t, a, slow, 0, tasks.JobOptions{})
		for _, want := range []struct {
			out   int
			state tasks.State
		}{{0, tasks.StateQueued}, {0, tasks.StateRunning}, {42, tasks.StateDone}} {
			if out, state, err := job.Status(t.Context()); out != want.out || state != want.state || err != nil {
				t.Errorf("Status = %d, %s, %v; want %v", out, state, err, want)
			}
			time.Sleep(70 * time.Second)
		}
		_, state, err := failing.Status(t.Context())
		if agentlab.WantQuota(t, err); state != tasks.StateFailed {
			t.Errorf("the state of a job that has failed is %q", state)
		}
		if _, state, err := slow.Job(a, taskid.Plus(job.ID, 1000)).Status(t.Context()); state != "" || !errors.Is(err, tasks.ErrUnknown) {
			t.Errorf("Status of an unknown job = %q, %v; want ErrUnknown", state, err)
		}
	})
}

func TestWaitEndsWhenAgentCloses(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 1).Agent(1)
		job := agentlab.Enqueue(t, a, agentlab.Add, agentlab.Pair{}, tasks.JobOptions{})
		time.AfterFunc(time.Second, func() { a.Close() })
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := job.Wait(ctx); err == nil || ctx.Err() != nil {
			t.Errorf("Wait = %v, want an error at once", err)
		}
		if _, err := agentlab.Add.Enqueue(ctx, a, agentlab.Pair{}, tasks.JobOptions{}); err == nil {
			t.Error("a closed agent has accepted a job")
		}
	})
}

func TestKeyMakesJobUnique(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 1, agentlab.WithAdd).Agent(1)
		first := agentlab.Enqueue(t, a, agentlab.Add, agentlab.Pair{A: 1, B: 1}, tasks.JobOptions{Key: "k"})
		second := agentlab.Enqueue(t, a, agentlab.Add, agentlab.Pair{A: 2, B: 2}, tasks.JobOptions{Key: "k"})
		if got, err := second.Wait(t.Context()); first.Duplicate || !second.Duplicate || second.ID != first.ID || got != 2 || err != nil {
			t.Errorf("the jobs are %+v and %+v with %d, %v; want the first one twice", first, second, got, err)
		}
	})
}

func TestJobRunsOnOneWorkerOfItsTarget(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		node := tasks.NewFunc("node", func(ctx context.Context, _ int) (string, error) {
			calls.Add(1)
			return tasks.FromContext(ctx).Node, nil
		})
		c := agenttest.New(t, 4, agentlab.OfferOnOthers(node)...)
		c.WaitMembers(t)
		for want, target := range map[string]tasks.Target{
			"n2 n3 n4": tasks.All(), "n3 n4": tasks.On("n3", "n4", "absent"), "n2 n4": tasks.Where(`name != "n3"`), "n4": {Except: []string{"n2", "n3"}},
		} {
			got, err := agentlab.Enqueue(t, c.Agent(1), node, 0, tasks.JobOptions{Target: target}).Wait(t.Context())
			time.Sleep(time.Second)
			if n := calls.Swap(0); err != nil || !strings.Contains(want, got) || n != 1 {
				t.Errorf("%+v: %d calls, on %q, %v; want one on one of %s", target, n, got, err, want)
			}
		}
		if _, err := node.Enqueue(t.Context(), c.Agent(1), 0, tasks.JobOptions{Target: tasks.On("n*")}); !errors.Is(err, tasks.ErrBadTarget) {
			t.Errorf("Enqueue with a pattern = %v, want ErrBadTarget", err)
		}
	})
}

func TestJobHasOptionsOfCalls(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls atomic.Int32
		slow := tasks.NewFunc("slow", func(ctx context.Context, _ int) (int, error) {
			calls.Add(1)
			<-ctx.Done()
			return 0, ctx.Err()
		})
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(slow)...).Agent(1)
		o := tasks.JobOptions{CallOptions: tasks.CallOptions{Timeout: time.Second}}
		if _, err := agentlab.Enqueue(t, a, slow.With(tasks.CallOptions{Retry: 2}), 0, o).Wait(t.Context()); !errors.Is(err, tasks.ErrTimeout) || calls.Load() != 3 {
			t.Errorf("Wait = %v after %d calls, want ErrTimeout after 3", err, calls.Load())
		}
		o.Slots = -7
		if _, err := slow.Enqueue(t.Context(), a, 0, o); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("Enqueue with Slots -7 = %v, want ErrBadOptions", err)
		}
	})
}

func TestJobReturnsLargeResult(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		fill := tasks.NewFunc("fill", func(_ context.Context, n int) (string, error) { return strings.Repeat("x", n), nil })
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(fill)...).Agent(1)
		job := agentlab.Enqueue(t, a, fill, 2*tasks.MaxValueBytes, tasks.JobOptions{})
		if got, err := job.Wait(t.Context()); len(got) != 2*tasks.MaxValueBytes || err != nil {
			t.Errorf("Wait = %d bytes, %v", len(got), err)
		}
		if err := a.Jobs().DropFiles(t.Context(), a.Tasks(tasks.ID{}, nil, 1)[0].ID); err != nil {
			t.Fatal(err)
		}
		if got, err := job.Wait(t.Context()); err == nil {
			t.Errorf("Wait after the result was removed = %d bytes without an error", len(got))
		}
	})
}

func TestJobSurvivesRestart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		c := agenttest.New(t, 1, agentlab.WithAdd, agenttest.KeepState(t))
		node := c.Agent(1).Self().ID
		done := agentlab.Enqueue(t, c.Agent(1), agentlab.Add, agentlab.Pair{A: 1, B: 2}, tasks.JobOptions{})
		done.Wait(t.Context())
		later := agentlab.Enqueue(t, c.Agent(1), agentlab.Add, agentlab.Pair{A: 3, B: 4}, tasks.JobOptions{At: time.Now().Add(time.Minute)})
		c.Kill(1)
		c.Restart(t, 1)
		if got := c.Agent(1).Self().ID; got != node {
			t.Errorf("the node id is %s, and was %s", got, node)
		}
		for id, want := range map[tasks.ID]int{done.ID: 3, later.ID: 7} {
			if got, err := agentlab.Add.Job(c.Agent(1), id).Wait(t.Context()); got != want || err != nil {
				t.Errorf("Wait = %d, %v; want %d", got, err, want)
			}
		}
	})
}

var nap = tasks.NewFunc[int, string]("nap", nil) // of keptPool

func TestKeepersRunJobWithoutItsProgram(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		o := tasks.JobOptions{Key: "k", At: time.Now().Add(5 * time.Second)}
		job := agentlab.Enqueue(t, p.Agent(4), nap, -1, o)
		p.SwitchOff(4)
		again := agentlab.Enqueue(t, p.Agent(2), nap, -1, o)
		if got, err := again.Wait(t.Context()); again.ID != job.ID || len(got) != 2*tasks.MaxValueBytes || err != nil {
			t.Errorf("Wait for %v = %d bytes, %v; want the result of %v", again.ID, len(got), err, job.ID)
		}
		p.AwaitDone(job.ID, 1)
		if _, state, err := again.Status(t.Context()); state != tasks.StateDone || err != nil {
			t.Errorf("Status = %q, %v; want done", state, err)
		}
	})
}

func TestWaitOutlastsLossOfLeader(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 5, func(t *testing.T, p *agentlab.KeptPool) {
		leader := p.Leader(p.Keep("n3", "n4", "n5"))
		job := agentlab.Enqueue(t, p.Agent(1), nap, 1, tasks.JobOptions{At: time.Now().Add(5 * time.Second)})
		time.AfterFunc(time.Second, func() { p.SwitchOff(leader) })
		ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
		defer cancel()
		if _, err := job.Wait(ctx); err != nil {
			t.Errorf("Wait = %v", err)
		}
	})
}

func TestScheduleRunsOnceInPool(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		for _, i := range []int{1, 2, 4} {
			if _, err := agent.Every(t.Context(), p.Agent(i), "nap", "10s", nap, 1, tasks.JobOptions{At: time.Date(2000, 1, 1, 0, 0, 30, 0, time.UTC)}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Until(time.Date(2000, 1, 1, 0, 0, 55, 0, time.UTC)))
		p.Mu.Lock()
		defer p.Mu.Unlock()
		if p.Started[1] != 3 {
			t.Errorf("the function was called %d times, want 3", p.Started[1])
		}
	})
}

func TestScheduleIsKeptOrReplacedAtStart(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		var calls [2]atomic.Int32
		count := tasks.NewFunc("count", func(_ context.Context, i int) (int32, error) { return calls[i].Add(1), nil })
		c := agenttest.New(t, 1, agenttest.KeepState(t), func(_ int, a *agent.Agent) { a.Handle(count) })
		start := func(in int) tasks.ID {
			c.Kill(1)
			c.Restart(t, 1)
			ctx := tasks.WithMetadata(t.Context(), map[string]string{tasks.TraceParent: time.Now().String()})
			id, err := agent.Every(ctx, c.Agent(1), "count", "1m", count, in, tasks.JobOptions{})
			if err != nil {
				t.Fatal(err)
			}
			time.Sleep(130 * time.Second)
			return id
		}
		first := start(0)
		if second := start(0); second != first {
			t.Errorf("the same schedule is %v, and was %v", second, first)
		}
		before := calls[0].Load()
		if third := start(1); third == first || before < 4 || before > 5 || calls[0].Load() != before || calls[1].Load() < 2 {
			t.Errorf("the schedule %v has replaced %v after %d calls; now there are %d and %d", third, first, before, calls[0].Load(), calls[1].Load())
		}
		if _, err := agent.Every(t.Context(), c.Agent(1), "count", "often", count, 0, tasks.JobOptions{}); err == nil || !strings.Contains(err.Error(), "often") {
			t.Errorf("Every with a bad schedule = %v", err)
		}
		if _, err := agent.Every(t.Context(), c.Agent(1), "other", "", count, 0, tasks.JobOptions{}); err == nil {
			t.Error("Every has accepted an empty schedule")
		}
	})
}

func TestScheduleRejectsKey(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		_, err := agent.Every(t.Context(), agenttest.New(t, 1).Agent(1), "sum", "1m", agentlab.Add, agentlab.Pair{}, tasks.JobOptions{Key: "k"})
		if !errors.Is(err, tasks.ErrBadOptions) || !strings.Contains(err.Error(), "no Key") {
			t.Errorf("Every with a key = %v, want ErrBadOptions", err)
		}
	})
}

func BenchmarkEnqueue(b *testing.B) {
	a := agenttest.New(b, 1, agenttest.KeepState(b)).Agent(1)
	b.ReportAllocs()
	for b.Loop() {
		agentlab.Enqueue(b, a, agentlab.Add, agentlab.Pair{}, tasks.JobOptions{})
	}
}

func TestJobTakesLargeArgument(t *testing.T) {
	t.Parallel()
	length := tasks.NewFunc("length", func(_ context.Context, s string) (int, error) { return len(s), nil })

	synctest.Test(t, func(t *testing.T) {
		a := agenttest.New(t, 2, agentlab.OfferOnOthers(length)...).Agent(1)
		for _, size := range []int{tasks.MaxValueBytes - 3, tasks.MaxValueBytes - 2, 3 << 20} {
			job := agentlab.Enqueue(t, a, length, strings.Repeat("x", size), tasks.JobOptions{At: time.Now().Add(time.Second)})
			if got, err := job.Wait(t.Context()); got != size || err != nil {
				t.Errorf("Wait = %d, %v; want %d", got, err, size)
			}
		}
	})
}

func TestKeepersHaveLargeArgumentOfJob(t *testing.T) {
	t.Parallel()
	agentlab.InKeptPool(t, 4, func(t *testing.T, p *agentlab.KeptPool) {
		p.Keep("n3")
		padded := json.RawMessage("1" + strings.Repeat(" ", tasks.MaxValueBytes))
		task := tasks.Task{Kind: tasks.Function, Name: "nap", Args: []json.RawMessage{padded}}

		id, _, err := p.Agent(4).Enqueue(t.Context(), task, tasks.JobOptions{At: time.Now().Add(5 * time.Second)})
		if err != nil {
			t.Fatal(err)
		}
		p.SwitchOff(4)

		if _, err := nap.Job(p.Agent(2), id).Wait(t.Context()); err != nil {
			t.Errorf("Wait = %v", err)
		}
	})
}
