package master

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/store/budget"
	"github.com/scagent/scagent/tasks/store/taskerr"
	running "github.com/scagent/scagent/tasks/worker"
)

// oneEntry is a cache with at most one entry, which is unused.
type oneEntry struct{ bytes atomic.Int64 }

func (c *oneEntry) Entries() []budget.Entry { return []budget.Entry{{Bytes: c.bytes.Load()}} }
func (c *oneEntry) Remove(string) int64     { return c.bytes.Swap(0) }
func (c *oneEntry) UnusedBytes() int64      { return c.bytes.Load() }

// addWithBudget adds a worker whose disk has a cache and the given free bytes.
func (b *cluster) addWithBudget(cache *oneEntry, freeBytes int64, r runner) {
	measure := func(string) budget.Disk { return budget.Disk{TotalBytes: 1 << 40, FreeBytes: freeBytes} }
	caches := budget.New(budget.Config{Bytes: -1, Measure: measure})
	caches.Add(cache)
	b.t.Cleanup(caches.Close)

	b.add("w1", r, func(cfg *running.Config) { cfg.Budget = caches })
}

func TestWorkerKeepsSharedEntriesUntilTheBatchEnds(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var holds atomic.Int32
		b.addWithBudget(new(oneEntry), 1<<30, func(ctx context.Context, _ *execution.Attempt) tasks.Outcome {
			holds.Add(1)
			budget.ReleaseAfterRun(ctx, func() { holds.Add(-1) })
			return succeeded()
		})
		want := func(when string, n int32) {
			time.Sleep(time.Second)
			if got := holds.Load(); got != n {
				t.Errorf("%d holds %s, want %d", got, when, n)
			}
		}

		b.wait(b.submit(cmd("single", tasks.Any())))
		want("after a single task", 0)

		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 0)
		if err != nil {
			t.Fatal(err)
		}
		add(t, batch, "a")
		add(t, batch, "b")
		want("between the tasks of a batch", 1)

		batch.Seal()
		want("after the batch", 0)
	})
}

func TestTaskRunsAgainWhenItsWorkerHasMadeRoom(t *testing.T) {
	exit := tasks.Outcome{Code: tasks.Exit, Exit: 1}
	noStart := tasks.Outcome{Code: tasks.Internal, Fault: tasks.FaultStart, Cause: &tasks.Cause{Code: tasks.CauseDiskFull}}

	for name, c := range map[string]struct {
		failure   tasks.Outcome
		attempts  int
		freeBytes int64
		refills   bool // each attempt adds an entry, and fails
		wantCalls int32
		want      tasks.State
	}{
		"a program":               {failure: exit, attempts: 3, wantCalls: 2, want: tasks.StateDone},
		"a program, at most once": {failure: exit, attempts: 1, wantCalls: 1, want: tasks.StateFailed},
		"an input, at most once":  {failure: noStart, attempts: 1, wantCalls: 2, want: tasks.StateDone},
		"another disk":            {failure: exit, attempts: 3, freeBytes: 1 << 35, wantCalls: 1, want: tasks.StateFailed},
		"the program never fits":  {failure: exit, attempts: 2, refills: true, wantCalls: 2, want: tasks.StateFailed},
		"the input never fits":    {failure: noStart, attempts: 3, refills: true, wantCalls: 1 + life.MaxRoomRepeats, want: tasks.StateFailed},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
				var calls atomic.Int32
				cache := new(oneEntry)
				b.addWithBudget(cache, c.freeBytes, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
					if n := calls.Add(1); n == 1 || c.refills {
						cache.bytes.Store(10 << 20)
					}
					if cache.UnusedBytes() == 0 {
						return succeeded()
					}

					io.WriteString(a.Stderr, "write error: No space left on device\n")
					return c.failure
				})

				s := cmd("x", tasks.Any())
				s.Options.Attempts = c.attempts
				got := b.wait(b.submit(s))[0]
				if got.State != c.want || calls.Load() != c.wantCalls {
					t.Errorf("the task is %s after %d calls, want %s after %d", got.State, calls.Load(), c.want, c.wantCalls)
				}
			})
		})
	}
}

func TestTaskMovesIfItsWorkerCannotStoreTheResult(t *testing.T) {
	for name, c := range map[string]struct {
		attempts   int
		otherErr   error
		wantFailed int
	}{
		"another worker has room": {attempts: 3},
		"at most once":            {attempts: 1, wantFailed: 1},
		"no worker has room":      {attempts: 3, otherErr: taskerr.ErrStoreFull, wantFailed: 2},
	} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
				b.killMaster()
				b.change = func(cfg *Config) { cfg.Contents = &valueDisk{room: 10} }
				b.restartMaster()
				b.addWithLargeValues("w1", taskerr.ErrStoreFull)
				b.addWithLargeValues("w2", c.otherErr)

				s := cmd("", tasks.Any(), func(o *tasks.Options) { o.Attempts = c.attempts })
				s.Task = largeValueTask

				failed := 0
				for _, run := range []*Run{b.submit(s), b.submit(s)} { // one on each worker
					if r := b.wait(run)[0]; r.Cause.Is(tasks.CauseDiskFull) {
						failed++
					} else if r.State != tasks.StateDone {
						t.Errorf("a task is %s without the cause: %s", r.State, r.Text)
					}
				}
				if failed != c.wantFailed {
					t.Errorf("%d tasks have failed, want %d", failed, c.wantFailed)
				}
			})
		})
	}
}
