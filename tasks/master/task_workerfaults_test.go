package master

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// faulty is a runner that always fails, and counts its attempts.
type faulty struct {
	outcome tasks.Outcome
	mu      sync.Mutex
	runs    map[tasks.ID]int
}

func (f *faulty) run(_ context.Context, a *execution.Attempt) tasks.Outcome {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.runs == nil {
		f.runs = map[tasks.ID]int{}
	}
	f.runs[a.ID]++
	return f.outcome
}

func (f *faulty) total() int {
	f.mu.Lock()
	defer f.mu.Unlock()
	n := 0
	for _, k := range f.runs {
		n += k
	}
	return n
}

// programMissing is the outcome if the worker does not have the program.
var programMissing = tasks.Outcome{Code: tasks.NotFound, Exit: 127, Fault: tasks.FaultStart, Text: "encode: no such program"}

// succeedAfter returns a runner that succeeds after the given time.
func succeedAfter(d time.Duration) runner {
	return func(ctx context.Context, _ *execution.Attempt) tasks.Outcome {
		select {
		case <-time.After(d):
			return succeeded()
		case <-ctx.Done():
			return stopped(ctx)
		}
	}
}

// Neither an attempt nor a retry is used up.
func TestQueuedTasksAvoidWorkerThatCannotStartThem(t *testing.T) {
	t.Parallel()
	for name, in := range map[string]func(*testing.T, int, runner, func(*testing.T, *cluster)){"in memory": inBubble, "durable": withJournals} {
		for _, attempts := range []int{1, 3} {
			t.Run(name, func(t *testing.T) {
				in(t, 0, nil, func(t *testing.T, b *cluster) {
					bad := &faulty{outcome: programMissing}
					b.add("w1", bad.run)
					b.add("w2", succeedAfter(100*time.Millisecond))
					start := time.Now()
					ids := b.submitMany(100, tasks.Any(), func(o *tasks.Options) { o.Attempts = attempts })
					moved := 0
					for _, r := range b.awaitFinal(ids) {
						if r.State != tasks.StateDone || r.Worker != "w2" {
							t.Fatalf("a task is %s on %s (%s), want done on w2", r.State, r.Worker, r.Text)
						}
						if r.Attempt > 1 {
							moved++
						}
					}
					if took, alone := time.Since(start), 5*time.Second; took > alone*13/10 {
						t.Errorf("100 tasks took %v, want at most 1.3 times what w2 needs alone, %v", took, alone)
					}
					// A recalled task has more than one attempt too.
					if n, s := bad.total(), b.m.Stats(); n == 0 || int(s.Moved) != n || moved < n || moved > n+int(s.Recalled) {
						t.Errorf("w1 was given %d attempts, %d tasks have more than one, %d moved and %d were recalled", n, moved, s.Moved, s.Recalled)
					}
				})
			})
		}
	}
}

// Each worker is tried once, and the last outcome counts.
func TestMissingProgramIsTriedOncePerWorker(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var all []*faulty
		for _, name := range []string{"w1", "w2", "w3"} {
			f := &faulty{outcome: programMissing}
			all = append(all, f)
			b.add(name, f.run)
		}
		start := time.Now()
		r := b.wait(b.submit(cmd("x", tasks.Any())))[0]
		if r.State != tasks.StateFailed || r.Code != tasks.NotFound || r.Exit != 127 || r.Attempt != 3 {
			t.Errorf("it is %s (%s, exit %d) by attempt %d; want failed, not_found, 127 by the third", r.State, r.Code, r.Exit, r.Attempt)
		}
		if took := time.Since(start); took > 100*time.Millisecond {
			t.Errorf("it took %v", took)
		}
		for i, f := range all {
			if f.total() != 1 {
				t.Errorf("w%d got %d attempts, want one", i+1, f.total())
			}
		}
		r = b.wait(b.submit(cmd("x", tasks.On("w2"))))[0]
		if r.Code != tasks.NotFound || r.Attempt != 1 {
			t.Errorf("a task for w2 alone ends as %s in attempt %d, want not_found in the first", r.Code, r.Attempt)
		}
	})
}

// It also waits for the other worker if that is busy, but not once there is no other.
func TestRetryAvoidsFailedWorker(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		bad := &faulty{outcome: tasks.Outcome{Code: tasks.Exit, Exit: 1}}
		b.add("w1", bad.run)
		b.add("w2", succeedAfter(time.Minute))
		retry := func(o *tasks.Options) { o.Retry = 2 }
		for range 2 {
			b.submit(cmd("long", tasks.On("w2")))
		}
		r := b.wait(b.submit(cmd("x", tasks.Any(), retry)))[0]
		if r.State != tasks.StateDone || r.Worker != "w2" || r.Attempt != 2 {
			t.Errorf("it is %s on %s by attempt %d, want done on w2 by the second", r.State, r.Worker, r.Attempt)
		}
		for range 2 {
			b.submit(cmd("long", tasks.On("w2")))
		}
		run := b.submit(cmd("x", tasks.Any(), retry))
		time.Sleep(10 * time.Second) // it waits for w2
		b.m.Remove(b.workers["w2"].id)
		r = b.wait(run)[0]
		if r.State != tasks.StateFailed || r.Worker != "w1" || r.Attempt != 3 {
			t.Errorf("it is %s on %s by attempt %d, want failed on w1, which alone is left, by the third", r.State, r.Worker, r.Attempt)
		}
	})
}

// The delays are 1 s, 2 s and 4 s, or 0.1 s, 0.2 s and 0.4 s by default. Each has up to a quarter more.
func TestRetriesBackOff(t *testing.T) {
	bad := &faulty{outcome: tasks.Outcome{Code: tasks.Exit, Exit: 1}}
	inBubble(t, 1, bad.run, func(t *testing.T, b *cluster) {
		for wait, want := range map[time.Duration]time.Duration{time.Second: 7 * time.Second, tasks.DefaultOptions().RetryWait: 700 * time.Millisecond} {
			start := time.Now()
			b.wait(b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry, o.RetryWait = 3, wait })))
			if took := time.Since(start); took < want || took > want*5/4+10*time.Millisecond {
				t.Errorf("three retries with a first delay of %v took %v, want %v and up to a quarter more", wait, took, want)
			}
		}
	})
}

// An idle host with as many slots gets more tasks.
func TestBusyHostGetsFewerTasks(t *testing.T) {
	inBubble(t, 2, succeedAfter(time.Minute), func(t *testing.T, b *cluster) {
		busy := b.workers["w1"].info()
		busy.Others = 0.75
		b.m.Update(busy)
		got := map[string]int{}
		for range 2 {
			got[b.submit(cmd("x", tasks.Any())).Tasks()[0].Worker]++
		}
		if got["w2"] != 2 {
			t.Errorf("of two tasks the workers got %v, want both on w2, whose host is idle", got)
		}
		got[b.submit(cmd("x", tasks.Any())).Tasks()[0].Worker]++
		if got["w1"] != 1 {
			t.Errorf("of three tasks the workers got %v, want the last on w1, which alone has room", got)
		}
	})
}
