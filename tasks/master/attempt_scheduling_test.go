package master

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
	"github.com/scagent/scagent/test/harness/suite"
)

// Ten tasks of ten seconds and ten thousand of ten milliseconds on eight slots take 25 s if no slot is ever
// idle.
func TestLongAndShortTasksKeepAllSlotsBusy(t *testing.T) {
	t.Parallel()
	inBubble(t, 4, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] == "long" {
			time.Sleep(10 * time.Second)
		} else {
			time.Sleep(10 * time.Millisecond)
		}
		return succeeded()
	}, func(t *testing.T, b *cluster) {
		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 20_000)
		if err != nil {
			t.Fatal(err)
		}
		start := time.Now()
		for i := range 10_010 {
			what := "short"
			if i < 10 {
				what = "long"
			}
			if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{what}}); err != nil {
				t.Fatal(err)
			}
		}
		batch.Seal()
		done := 0
		for r := range batch.Results(t.Context()) {
			if r.State != tasks.StateDone {
				t.Fatalf("%+v", r)
			}
			done++
		}
		took := time.Since(start)
		t.Logf("%d tasks took %v", done, took)
		if ideal := 25 * time.Second; done != 10_010 || took > ideal*105/100 {
			t.Errorf("%d tasks took %v, want 10010 in %v and at most 5 %% more", done, took, ideal)
		}
	})
}

// Two masters have far more tasks than two workers can run. Each gets half of the slots, whether or not
// tasks are sent ahead.
func TestTwoMastersShareWorkers(t *testing.T) {
	t.Parallel()
	n := suite.Size(2_400, 8_000)
	for _, length := range []time.Duration{200 * time.Microsecond, 50 * time.Millisecond} {
		t.Run(length.String(), func(t *testing.T) {
			var mu sync.Mutex
			ran := map[string]int{}
			inBubble(t, 2, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
				time.Sleep(length)
				mu.Lock()
				defer mu.Unlock()
				ran[a.Task.Argv[0]]++
				return succeeded()
			}, func(t *testing.T, b *cluster) {
				second := b.addMaster("o", "10.0.0.101")
				var opened []*Batch
				for name, m := range map[string]*Master{"first": b.m, "second": second} {
					batch, err := m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 100_000)
					if err != nil {
						t.Fatal(err)
					}
					opened = append(opened, batch)
					for range n {
						if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{name}}); err != nil {
							t.Fatal(err)
						}
					}
				}
				time.Sleep(length * time.Duration(n*3/16)) // long before the end
				mu.Lock()
				first, other := ran["first"], ran["second"]
				mu.Unlock()
				t.Logf("%d and %d tasks ran", first, other)
				if all := first + other; all < n/2 || max(first, other)*100 > all*55 {
					t.Errorf("%d tasks of one master ran and %d of the other; want half each, within 10 %%", first, other)
				}
				for _, batch := range opened {
					batch.Seal()
					batch.Cancel(tasks.StopCancel)
				}
			})
		})
	}
}

// occupy fills the slots of a worker with tasks of another master that run for an hour.
func (b *cluster) occupy(m *Master, worker string) {
	b.t.Helper()
	for range 2 {
		if _, err := m.Submit(b.t.Context(), cmd("long", tasks.On(worker))); err != nil {
			b.t.Fatal(err)
		}
	}
	synctest.Wait()
}

// Tasks that were sent to a worker that another master has filled do not wait until the end of the list.
func TestLongTasksOfOthersDelayNoTask(t *testing.T) {
	var c startCounter
	inBubble(t, 3, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] == "long" {
			return c.run(time.Hour)(ctx, a)
		}
		time.Sleep(100 * time.Millisecond)
		return succeeded()
	}, func(t *testing.T, b *cluster) {
		b.occupy(b.addMaster("o", "10.0.0.101"), "w2")
		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 0)
		if err != nil {
			t.Fatal(err)
		}
		const n = 2000
		for range n {
			if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{"short"}}); err != nil {
				t.Fatal(err)
			}
		}
		batch.Seal()
		start, ended := time.Now(), 0
		for r := range batch.Results(t.Context()) {
			if late := ended - r.Index; late > 200 {
				t.Errorf("task %d of %d ended after %d that were submitted later", r.Index, n, late)
			}
			ended++
		}
		if took, ideal := time.Since(start), n/4*100*time.Millisecond; ended != n || took > ideal*105/100 {
			t.Errorf("%d tasks took %v, want %d in %v and at most 5 %% more", ended, took, n, ideal)
		}
	})
}

// addMaster adds a master that knows the same workers.
func (b *cluster) addMaster(name, ip string) *Master {
	b.t.Helper()
	cfg := DefaultConfig()
	var hub *wire.Hub
	cfg.Node, cfg.Links = nodeID(name), linksFunc(func(ctx context.Context, node string) (*wire.Link, error) { return hub.Connect(ctx, node) })
	m, err := New(cfg)
	if err != nil {
		b.t.Fatal(err)
	}
	hub = b.newHub(nodeID(name), name, ip, wire.Config{Master: m, Events: m})
	m.Resume()
	b.t.Cleanup(func() { m.Close(); hub.Close() })
	for _, w := range b.workers {
		m.Update(w.info())
	}
	return m
}

type linksFunc func(context.Context, string) (*wire.Link, error)

func (f linksFunc) Connect(ctx context.Context, node string) (*wire.Link, error) { return f(ctx, node) }

// A task with two slots runs on a worker with two, although there is always a task with one slot for the
// next free one.
func TestTaskWithSeveralSlotsIsNotStarved(t *testing.T) {
	for _, target := range []tasks.Target{tasks.Any(), tasks.On("w1")} {
		t.Run(fmt.Sprint(target.On), func(t *testing.T) {
			inBubble(t, 1, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
				time.Sleep(time.Second)
				return succeeded()
			}, func(t *testing.T, b *cluster) {
				b.submit(cmd("x", tasks.Any()))
				time.Sleep(time.Second / 2) // the slots become free one after the other
				for range 3 {
					b.submit(cmd("x", tasks.Any()))
				}
				start := time.Now()
				wide := b.submit(cmd("wide", target, func(o *tasks.Options) { o.Slots = 2 }))
				for range 100 {
					b.submit(cmd("x", tasks.Any()))
				}
				b.wait(wide)
				if d := time.Since(start); d > 5*time.Second {
					t.Errorf("it ended after %v, want it soon after those before it", d)
				}
			})
		})
	}
}

// The tasks sent to a worker at a time are bounded in bytes, not only in number.
func TestCreditIsBoundedByBytes(t *testing.T) {
	inBubble(t, 1, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		if len(a.Task.Argv) > 1 {
			time.Sleep(time.Second)
		}
		return succeeded()
	}, func(t *testing.T, b *cluster) {
		for range 10 { // makes the tasks look short, so that more are sent ahead
			b.wait(b.submit(cmd("x", tasks.Any())))
		}
		big := slices.Repeat([]string{strings.Repeat("x", 1000)}, 700)
		var runs []*Run
		for range 40 {
			runs = append(runs, b.submit(tasks.Submission{Task: tasks.Task{Kind: tasks.Command, Argv: big}, Options: tasks.DefaultOptions()}))
			b.m.mu.Lock()
			offered := 0
			for t := range b.m.roster.workers[b.workers["w1"].id].Tasks() {
				offered += len(t.Spec)
			}
			b.m.mu.Unlock()
			if want := 16<<20 + tasks.MaxSpecBytes; offered > want {
				t.Fatalf("%d bytes are offered to a worker, want at most %d", offered, want)
			}
		}
		for _, r := range runs {
			if res := b.wait(r)[0]; res.State != tasks.StateDone || res.Attempt != 1 {
				t.Fatalf("%+v", res)
			}
		}
	})
}

// All tasks run while workers join, change and leave.
func TestTasksRunWhileWorkersChange(t *testing.T) {
	inBubble(t, 3, func(context.Context, *execution.Attempt) tasks.Outcome {
		time.Sleep(time.Second)
		return succeeded()
	}, func(t *testing.T, b *cluster) {
		var runs []*Run
		for i := range 20 {
			target := []tasks.Target{tasks.Any(), {Where: "slots > 1", N: 1}, {Except: []string{"w1"}}, {Prefer: "free"}}[i%4]
			runs = append(runs, b.submit(cmd("x", target)))
		}
		info := b.workers["w2"].info()
		info.Available = false
		b.m.Update(info)
		b.m.Remove(b.workers["w3"].id)
		time.Sleep(1500 * time.Millisecond)
		b.m.Update(b.workers["w2"].info())
		b.m.Update(b.workers["w3"].info())
		for _, r := range runs {
			b.wait(r)
		}
		synctest.Wait()
		b.m.mu.Lock()
		defer b.m.mu.Unlock()
		b.m.checkLeftoversLocked(t)
	})
}

// The task fails without delaying others.
func TestBoundTaskFailsIfWorkerHasTooFewSlots(t *testing.T) {
	var c startCounter
	inBubble(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		two := func(o *tasks.Options) { o.Slots = 2 }
		var runs []*Run
		for _, s := range []tasks.Submission{cmd("a", tasks.On("w1"), two), cmd("b", tasks.On("w1"), two), cmd("c", tasks.Any())} {
			runs = append(runs, b.submit(s))
		}
		info := b.workers["w1"].info()
		info.Slots = 1
		b.m.Update(info)
		var states []tasks.State
		for _, r := range runs {
			states = append(states, b.wait(r)[0].State)
		}
		if want := []tasks.State{tasks.StateDone, tasks.StateFailed, tasks.StateDone}; !slices.Equal(states, want) {
			t.Errorf("states %v, want %v", states, want)
		}
	})
}

// Such tasks continue when gossip reports free slots.
func TestQueryForFreeSlotsIsReevaluated(t *testing.T) {
	var c startCounter
	inBubble(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		info := b.workers["w1"].info()
		target := tasks.Target{N: 1, Where: "free >= 2"}
		rs, err := b.m.SubmitMany(t.Context(), []tasks.Submission{cmd("a", target), cmd("b", target)})
		if err != nil {
			t.Fatal(err)
		}
		info.Busy = 2 // with tasks of another master
		b.m.Update(info)
		b.wait(rs[0])
		go func() {
			time.Sleep(10 * time.Second)
			info.Busy = 0
			b.m.Update(info)
		}()
		start := time.Now()
		wait := func(o *tasks.Options) { o.WaitWorkers = time.Hour }
		var wg sync.WaitGroup
		wg.Go(func() { b.wait(b.submit(cmd("c", target, wait))) })
		b.wait(rs[1])
		wg.Wait()
		if took := time.Since(start); took > 20*time.Second {
			t.Errorf("they ran after %v, want soon after 10s", took)
		}
	})
}

// Reserved slots are free again after the task is cancelled.
func TestCancelFreesReservedSlots(t *testing.T) {
	for _, target := range []tasks.Target{tasks.Any(), tasks.On("w1")} {
		inBubble(t, 1, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			if a.Task.Argv[0] == "long" {
				return stopped(ctx)
			}
			time.Sleep(10 * time.Second)
			return succeeded()
		}, func(t *testing.T, b *cluster) {
			b.submit(cmd("long", tasks.Any()))
			b.submit(cmd("short", tasks.Any()))
			synctest.Wait()
			both := b.submit(cmd("both", target, func(o *tasks.Options) { o.Slots = 2 }))
			time.Sleep(time.Minute) // one of the slots is reserved for it
			next := b.submit(cmd("next", target))
			time.Sleep(time.Minute)
			if s := next.Tasks()[0].State; s != tasks.StateQueued {
				t.Errorf("target %+v: the next task is %s, want it to wait for the first", target, s)
			}
			both.Cancel(tasks.StopCancel)
			time.Sleep(time.Minute)
			if s := next.Tasks()[0].State; s != tasks.StateDone {
				t.Errorf("target %+v: a minute after the first task was cancelled the next is %s, want done", target, s)
			}
		})
	}
}
