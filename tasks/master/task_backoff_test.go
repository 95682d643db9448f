package master

import (
	"context"
	"fmt"
	"math"
	"math/rand/v2"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/observe/history"
)

// failing returns a runner that fails the first times attempts and then succeeds. Each takes a second.
func failing(times int, code tasks.Code) (runner, *atomic.Int32) {
	var runs atomic.Int32
	return func(context.Context, *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Second)
		if runs.Add(1) <= int32(times) {
			return tasks.Outcome{Code: code, Text: "not now"}
		}
		return tasks.Outcome{}
	}, &runs
}

func TestWorkerForgetsResultOnceOnDisk(t *testing.T) {
	r, _ := failing(1, tasks.Failed)
	var id tasks.ID
	es := withHistory(t, 1, r, func(t *testing.T, b *cluster) {
		id = b.submitMany(1, tasks.Any(), func(o *tasks.Options) { o.Retry = 1 })[0]
		b.awaitFinal([]tasks.ID{id})
	})
	written, acked := -1, find(es, history.ResultAcked, id)
	for i, e := range es {
		if e.Name == history.Journaled && e.What == history.TheResult && e.N == 1 {
			written = i
		}
	}
	if written < 0 || acked < written {
		t.Errorf("the result of the first attempt is on disk with event %d and acknowledged with %d, of %d", written, acked, len(es))
	}
}

// maxRandom always returns the highest number, so that tasks have the longest delays.
type maxRandom struct{}

func (maxRandom) Uint64() uint64 { return math.MaxUint64 }

// The task may lose at most one attempt but may fail often. Its master is killed between two attempts.
// The ended attempt must not be expected from its worker.
func TestRetriesSurviveMasterRestart(t *testing.T) {
	t.Parallel()
	for _, kills := range []int{0, 1, 2, 3} {
		r, runs := failing(8, tasks.Failed)
		withJournals(t, 1, r, func(t *testing.T, b *cluster) {
			id := b.submitMany(1, tasks.Any(), func(o *tasks.Options) { o.Attempts, o.Retry = 1, 8 })[0]
			for i := range kills {
				b.m.mu.Lock()
				b.m.sched.Random = rand.New(maxRandom{})
				b.m.mu.Unlock()
				for resting := false; !resting; time.Sleep(time.Millisecond) {
					b.m.mu.Lock()
					task := b.m.tasks[id]
					resting = task != nil && task.phase == life.Blocked && int(task.retries) > 2+i
					b.m.mu.Unlock()
					if task == nil {
						t.Fatalf("%d kills: the task ended before it had waited for a retry %d times", kills, i+1)
					}
					resting = resting && b.workers["w1"].w.Outcomes() == 0 // it has the ack
				}
				b.killMaster()
				b.restartMaster()
			}
			res := b.awaitFinal([]tasks.ID{id})[0]
			if res.State != tasks.StateDone || runs.Load() != 9 || res.Attempt != 9 {
				t.Errorf("%d kills: it is %s (%s) by attempt %d after %d runs; want done by the ninth", kills, res.State, res.Text, res.Attempt, runs.Load())
			}
		})
	}
}

func TestTaskMovesIfWorkerCannotStartIt(t *testing.T) {
	for name, in := range map[string]func(*testing.T, int, runner, func(*testing.T, *cluster)){"in memory": inBubble, "durable": withJournals} {
		for _, attempts := range []int{1, 2} {
			t.Run(name, func(t *testing.T) {
				in(t, 0, nil, func(t *testing.T, b *cluster) {
					full, refused := failing(1000, tasks.Busy)
					b.add("w1", full)
					ids := b.submitMany(3, tasks.Any(), func(o *tasks.Options) { o.Attempts = attempts })
					time.Sleep(3 * time.Second)
					good, runs := failing(0, tasks.OK)
					b.add("w2", good)
					for _, r := range b.awaitFinal(ids) {
						if r.State != tasks.StateDone || r.Worker != "w2" {
							t.Errorf("attempts %d: a task is %s on %s (%s), want done on w2", attempts, r.State, r.Worker, r.Text)
						}
					}
					if refused.Load() == 0 || runs.Load() != 3 {
						t.Errorf("attempts %d: w1 got %d attempts and w2 %d; want at least one, and three", attempts, refused.Load(), runs.Load())
					}
				})
			})
		}
	}
}

func TestTaskFailsIfNoWorkerCanStartIt(t *testing.T) {
	t.Parallel()
	r, runs := failing(1000, tasks.Busy)
	withJournals(t, 2, r, func(t *testing.T, b *cluster) {
		res := b.awaitFinal(b.submitMany(1, tasks.Any()))[0]
		if res.State != tasks.StateFailed || res.Code != tasks.Busy || runs.Load() != life.MaxRejects+1 {
			t.Errorf("it is %s with the code %s after %d tries, want failed, busy and %d", res.State, res.Code, runs.Load(), life.MaxRejects+1)
		}
	})
}

func TestCancelledTaskThatCouldNotStartIsNoFailure(t *testing.T) {
	r := func(context.Context, *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Second)
		return tasks.Outcome{Code: tasks.Busy, Fault: tasks.FaultStart}
	}
	withJournals(t, 1, r, func(t *testing.T, b *cluster) {
		ids := b.submitMany(1, tasks.Any())
		time.Sleep(500 * time.Millisecond)
		if _, err := b.m.Cancel(ids[0], tasks.StopCancel); err != nil {
			t.Fatal(err)
		}

		if res := b.awaitFinal(ids)[0]; res.State != tasks.StateCancelled {
			t.Errorf("it is %s with the code %s, want cancelled", res.State, res.Code)
		}
	})
}

// Followers attach, and slow ones read on, while the next attempt is written to the journal. Output of
// the attempt before must not appear as that of the next one, whose output must be complete.
func TestFollowerSeparatesAttemptsWhileNextIsRecorded(t *testing.T) {
	var starts atomic.Int32
	withDelayedJournal(t, func(t *testing.T, b *cluster) {
		b.add("w1", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			n := starts.Add(1)
			fmt.Fprintf(a.Stdout, "try %d", n)
			if n == 1 {
				return tasks.Outcome{Code: tasks.Exit, Exit: 1}
			}
			return succeeded()
		})
		submitted := make(chan *Run, 1)
		go func() {
			submitted <- b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry, o.RetryWait = 1, 0 }))
		}()
		time.Sleep(time.Second)
		b.delayed.flush() // the task
		run := <-submitted
		follow := func() *Follower {
			f, err := b.m.Follow(run.ID())
			if err != nil {
				t.Fatal(err)
			}
			return f
		}
		early, lagging := follow(), follow()
		defer early.Close()
		defer lagging.Close()
		time.Sleep(time.Second)
		b.delayed.flush() // its attempt
		time.Sleep(time.Second)
		if starts.Load() != 1 {
			t.Fatalf("%d attempts were made before the second is on disk, want one", starts.Load())
		}
		late := follow()
		defer late.Close()
		var got [3]string
		read := func(i int, f *Follower, ctx context.Context) {
			for {
				e, err := f.Next(ctx)
				if err != nil {
					return
				}
				switch e.Type {
				case EventOutput:
					got[i] += fmt.Sprintf("%d wrote %q; ", e.Attempt, e.Output)
				case EventAgain:
					got[i] += "again; "
				}
			}
		}
		past, cancel := context.WithCancel(t.Context())
		cancel()
		read(0, early, past)
		read(1, late, past)
		for range 2 { // the second attempt, and its outcome
			b.delayed.flush()
			time.Sleep(time.Second)
		}
		b.wait(run)
		read(0, early, t.Context())
		read(1, late, t.Context())
		read(2, lagging, t.Context())
		const both, second = `1 wrote "try 1"; again; 2 wrote "try 2"; `, `2 wrote "try 2"; `
		for i, want := range []string{both, second, both} {
			if got[i] != want {
				t.Errorf("the %s follower is told %s\nwant %s", []string{"early", "late", "lagging"}[i], got[i], want)
			}
		}
	})
}
