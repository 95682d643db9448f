package master

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/wire"
)

// startCounter counts how often each task was started.
type startCounter struct {
	mu     sync.Mutex
	starts map[tasks.ID]int
}

// run returns a runner that takes d.
func (c *startCounter) run(d time.Duration) runner {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		c.mu.Lock()
		if c.starts == nil {
			c.starts = map[tasks.ID]int{}
		}
		c.starts[a.ID]++
		c.mu.Unlock()
		select {
		case <-time.After(d):
			return tasks.Outcome{Value: []byte(`"` + a.Task.Argv[0] + `"`), Encoding: tasks.JSON}
		case <-ctx.Done():
			return stopped(ctx)
		}
	}
}

func (c *startCounter) of(id tasks.ID) int {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.starts[id]
}

// awaitFinal polls the master until the tasks have ended.
func (b *cluster) awaitFinal(ids []tasks.ID) []tasks.Result {
	b.t.Helper()
	var rs []tasks.Result
	until := time.Now().Add(time.Hour)
	for _, id := range ids {
		for {
			r, err := b.m.Task(id)
			if err != nil {
				b.t.Fatalf("task %s: %v", id, err)
			}
			if r.State.Final() {
				rs = append(rs, r)
				break
			}
			if time.Now().After(until) {
				b.t.Fatalf("task %s has not ended after an hour: %+v", id, r)
			}
			time.Sleep(100 * time.Millisecond)
		}
	}
	return rs
}

func (b *cluster) submitMany(n int, target tasks.Target, change ...func(*tasks.Options)) []tasks.ID {
	b.t.Helper()
	var ids []tasks.ID
	for i := range n {
		ids = append(ids, b.submit(cmd(fmt.Sprint(i), target, change...)).Tasks()[0].ID)
	}
	return ids
}

// A master that is killed, and returns within the grace period, runs nothing twice.
func TestNothingRunsTwiceIfMasterReturnsInTime(t *testing.T) {
	t.Parallel()
	for _, away := range []time.Duration{0, 2 * time.Second, 25 * time.Second} {
		t.Run(away.String(), func(t *testing.T) {
			var c startCounter
			withJournals(t, 3, c.run(20*time.Second), func(t *testing.T, b *cluster) {
				ids := b.submitMany(20, tasks.Any()) // six run, the others are queued
				time.Sleep(5 * time.Second)
				b.killMaster()
				time.Sleep(away)
				b.restartMaster()
				for i, r := range b.awaitFinal(ids) {
					if r.State != tasks.StateDone || string(r.Value) != fmt.Sprintf("%q", fmt.Sprint(i)) || c.of(r.ID) != 1 {
						t.Errorf("task %d: %s, value %s, started %d times; want done with its number, started once", i, r.State, r.Value, c.of(r.ID))
					}
				}
				if s := b.m.Stats(); s.LostAttempts != 0 || s.Open != 0 || s.Stuck != 0 {
					t.Errorf("stats %+v, want nothing lost, open or stuck", s)
				}
			})
		})
	}
}

// The tasks of a worker that does not return within the grace period get further attempts.
func TestRetryAfterGrace(t *testing.T) {
	var c startCounter
	withJournals(t, 2, c.run(time.Minute), func(t *testing.T, b *cluster) {
		ids := b.submitMany(4, tasks.Any())
		time.Sleep(time.Second)
		b.killMaster()
		gone := b.workers["w1"]
		b.net.Cut(masterHost, gone.ip)
		b.restartMaster()
		time.Sleep(b.m.cfg.Grace - time.Second)
		if n := b.m.Stats().Attempts; n != 0 {
			t.Errorf("%d attempts have begun within the grace, want none", n)
		}
		for _, r := range b.awaitFinal(ids) {
			if r.State != tasks.StateDone || r.Worker != "w2" {
				t.Errorf("task %s: %s on %s, want done on w2", r.ID, r.State, r.Worker)
			}
		}
		if n := b.m.Stats().Attempts; n != 2 {
			t.Errorf("%d attempts have begun, want two for those of the worker that is away", n)
		}
	})
}

// A worker that was restarted meanwhile loses its attempts at once.
func TestRestartedWorkerLosesAttempts(t *testing.T) {
	var c startCounter
	r := c.run(time.Minute)
	withJournals(t, 1, r, func(t *testing.T, b *cluster) {
		ids := b.submitMany(2, tasks.Any())
		once := b.submit(cmd("once", tasks.On("w1"), func(o *tasks.Options) { o.Attempts = 1 })).Tasks()[0].ID
		time.Sleep(90 * time.Second) // the at-most-once task has started
		b.killMaster()
		b.kill("w1")
		b.add("w1", r)
		start := time.Now()
		b.restartMaster()
		rs := b.awaitFinal(append(ids, once))
		if rs[0].State != tasks.StateDone || rs[1].State != tasks.StateDone {
			t.Errorf("the tasks are %s and %s, want done", rs[0].State, rs[1].State)
		}
		if rs[2].State != tasks.StateLost || c.of(once) != 1 {
			t.Errorf("the task of one attempt is %s and was started %d times, want lost after one start", rs[2].State, c.of(once))
		}
		if d := time.Since(start); d > time.Second {
			t.Errorf("the tasks ended after %v, want at once", d)
		}
	})
}

// The agent may still have to find out whether the queue is its own.
func TestRestoredTasksWaitForResume(t *testing.T) {
	runs := 0
	withJournals(t, 1, func(context.Context, *execution.Attempt) tasks.Outcome { runs++; return succeeded() }, func(t *testing.T, b *cluster) {
		b.net.Cut(masterHost, b.workers["w1"].ip)
		r := b.submit(cmd("once", tasks.On("w1")))
		b.killMaster()
		b.net.Heal(masterHost, b.workers["w1"].ip)
		b.change = func(cfg *Config) { cfg.DeferNew = true }
		b.makeMaster()
		b.hub = b.newHub(nodeID("m"), "m", masterHost, wire.Config{Master: b.m, Events: b.m})
		b.m.Update(b.workers["w1"].info())
		if _, err := b.workers["w1"].hub.Connect(t.Context(), nodeID("m")); err != nil {
			t.Fatal(err)
		}
		begun := time.Now()
		if _, err := b.m.Submit(t.Context(), cmd("new", tasks.Any())); !errors.Is(err, tasks.ErrNoMatch) || time.Since(begun) != 10*time.Second {
			t.Errorf("after %v Submit before Resume = %v", time.Since(begun), err)
		}
		if runs != 0 {
			t.Errorf("%d attempts have run before Resume", runs)
		}
		b.m.Resume()
		again, err := b.m.Run(r.ID())
		if err != nil {
			t.Fatal(err)
		}
		if rs := b.wait(again); rs[0].State != tasks.StateDone || runs != 1 {
			t.Errorf("after Resume, the task ended as %+v in %d attempts", rs[0], runs)
		}
	})
}

// Ended tasks are available after a restart until their retention ends.
func TestEndedTasksSurviveRestart(t *testing.T) {
	withJournals(t, 2, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		fmt.Fprintf(a.Stdout, "out of %s\n", a.Task.Argv[0])
		fmt.Fprintf(a.Stderr, "err of %s\n", a.Task.Argv[0])
		if a.Task.Argv[0] == "bad" {
			return tasks.Outcome{Code: tasks.Exit, Exit: 3, Text: "exit status 3"}
		}
		return tasks.Outcome{Value: []byte("1"), Encoding: tasks.JSON, MaxRSS: 5}
	}, func(t *testing.T, b *cluster) {
		one := b.submit(cmd("good", tasks.Any()))
		all := b.submit(cmd("bad", tasks.All()))
		before := append(b.wait(one), b.wait(all)...)
		b.killMaster()
		time.Sleep(time.Hour)
		b.restartMaster()
		if s := b.m.Stats(); s.Open != 0 {
			t.Errorf("%d tasks are open, want none", s.Open)
		}
		list := b.m.List(tasks.ID{}, nil, 100)
		if len(list) != 3 {
			t.Fatalf("the list has %d tasks, want 3", len(list))
		}
		for i := range before {
			got, err := b.m.Task(before[i].ID)
			if err != nil {
				t.Fatal(err)
			}
			short := before[i]
			archive.Trim(&short)
			if want := fmt.Sprintf("%+v", before[i]); fmt.Sprintf("%+v", got) != want || fmt.Sprintf("%+v", list[i]) != fmt.Sprintf("%+v", short) {
				t.Errorf("after the restart\n%+v\nin the list\n%+v\nwant\n%s", got, list[i], want)
			}
		}
		again, err := b.m.Run(all.ID())
		if err != nil {
			t.Fatal(err)
		}
		if rs := b.wait(again); len(rs) != 2 || rs[1].Exit != 3 || !again.Several() {
			t.Errorf("the run of two is %+v", rs)
		}
		for _, id := range []tasks.ID{one.ID(), before[0].ID} {
			if out := b.followed(id); out != "out of good\nerr of good\n" {
				t.Errorf("following %s gives %q", id, out)
			}
		}
		if n, err := b.m.Cancel(all.ID(), tasks.StopCancel); n != 0 || err != nil {
			t.Errorf("Cancel of an ended run = %d, %v; want 0, nil", n, err)
		}
		time.Sleep(24*time.Hour + time.Minute)
		if _, err := b.m.Task(before[0].ID); !errors.Is(err, tasks.ErrUnknown) {
			t.Errorf("after a day the error is %v, want ErrUnknown", err)
		}
		synctest.Wait()
		for k := record.KindRun; k <= record.KindFetched; k++ {
			if n := countRecords(b.journal, k); n != 0 && k != record.KindIndexed {
				t.Errorf("after a day the journal has %d records of kind %d, want none", n, k)
			}
		}
	})
}

// followed returns all output of a task that a follower gets.
func (b *cluster) followed(id tasks.ID) string {
	b.t.Helper()
	f, err := b.m.Follow(id)
	if err != nil {
		b.t.Fatal(err)
	}
	defer f.Close()
	var out bytes.Buffer
	for {
		e, err := f.Next(b.t.Context())
		if err == io.EOF {
			return out.String()
		}
		if err != nil {
			b.t.Fatal(err)
		}
		out.Write(e.Output)
	}
}

func TestMaxRetainedBoundsTasksOnDisk(t *testing.T) {
	withJournals(t, 1, func(context.Context, *execution.Attempt) tasks.Outcome { return succeeded() }, func(t *testing.T, b *cluster) {
		b.killMaster()
		b.change = func(cfg *Config) { cfg.MaxRetained, cfg.MaxKept = 3, 2 }
		b.restartMaster()
		var ids []tasks.ID
		for range 5 {
			r := b.submit(cmd("x", tasks.Any()))
			b.wait(r)
			ids = append(ids, r.Tasks()[0].ID)
		}
		synctest.Wait()
		for i, id := range ids {
			if _, err := b.m.Task(id); (err == nil) != (i >= 2) {
				t.Errorf("task %d of 5: error %v, want the last three to be known", i, err)
			}
		}
		if got := len(b.m.List(tasks.ID{}, nil, 10)); got != 3 {
			t.Errorf("the list has %d tasks, want 3", got)
		}
	})
}

// A run with some ended tasks continues with the others.
func TestPartlyEndedRunContinuesAfterRestart(t *testing.T) {
	var c startCounter
	r := c.run(10 * time.Second)
	withJournals(t, 3, r, func(t *testing.T, b *cluster) {
		busy := b.submitMany(2, tasks.On("w3"))
		run := b.submit(cmd("x", tasks.All()))
		time.Sleep(15 * time.Second) // w1 and w2 have done their tasks, w3 still runs one
		b.killMaster()
		time.Sleep(time.Second)
		b.restartMaster()
		again, err := b.m.Run(run.ID())
		if err != nil {
			t.Fatal(err)
		}
		for i, res := range b.wait(again) {
			if res.State != tasks.StateDone || c.of(res.ID) != 1 || res.Worker != fmt.Sprintf("w%d", i+1) {
				t.Errorf("task %d: %s on %s after %d starts, want done on w%d after one", i, res.State, res.Worker, c.of(res.ID), i+1)
			}
		}
		b.awaitFinal(busy)
	})
}

// A cancelled task stays cancelled.
func TestCancelSurvivesRestart(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.run(time.Minute), func(t *testing.T, b *cluster) {
		ids := b.submitMany(4, tasks.Any())
		time.Sleep(time.Second)
		b.net.Cut(masterHost, b.workers["w1"].ip)
		for _, i := range []int{1, 3} { // one runs, one is queued
			if n, err := b.m.Cancel(ids[i], tasks.StopCancel); n != 1 || err != nil {
				t.Fatalf("Cancel = %d, %v", n, err)
			}
		}
		b.killMaster()
		b.net.Heal(masterHost, b.workers["w1"].ip)
		b.restartMaster()
		for i, r := range b.awaitFinal(ids) {
			want := tasks.StateDone
			if i%2 == 1 {
				want = tasks.StateCancelled
			}
			if r.State != want {
				t.Errorf("task %d is %s, want %s", i, r.State, want)
			}
		}
		if n := c.of(ids[3]); n != 0 {
			t.Errorf("the task that was cancelled in the queue was started %d times", n)
		}
	})
}

// After a restart the master has the output again that the worker still keeps, and counts the rest as
// cut.
func TestOutputContinuesAfterRestart(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name          string
		before, after int
		whole         bool
	}{
		{"little", 100 << 10, 50 << 10, true},
		{"much", 3 << 20, 100 << 10, false},
		{"much, and nothing after", 3 << 20, 0, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			want := make([]byte, c.before+c.after)
			for i := range want {
				want[i] = byte(i>>10) + byte(i)
			}
			withJournals(t, 1, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
				for _, part := range [][]byte{want[:c.before], want[c.before:]} {
					for len(part) > 0 {
						n, _ := a.Stdout.Write(part[:min(len(part), 10_000)])
						part = part[n:]
					}
					time.Sleep(10 * time.Second)
				}
				return succeeded()
			}, func(t *testing.T, b *cluster) {
				id := b.submitMany(1, tasks.Any())[0]
				time.Sleep(5 * time.Second)
				for range 2 {
					b.killMaster()
					b.restartMaster()
					time.Sleep(time.Second)
				}
				f, err := b.m.Follow(id)
				if err != nil {
					t.Fatal(err)
				}
				defer f.Close()
				var got []byte
				for {
					e, err := f.Next(t.Context())
					if err != nil {
						break
					}
					got = append(got, e.Output...)
				}
				if !bytes.HasSuffix(want, got) || len(got) < c.after {
					t.Errorf("a follower got %d bytes, which are not the end of the output", len(got))
				}
				r := b.awaitFinal([]tasks.ID{id})[0]
				if c.whole && !bytes.Equal(r.Stdout, want) {
					t.Errorf("%d bytes and %d cut, want all %d", len(r.Stdout), r.StdoutCut, len(want))
				}
				if !bytes.HasSuffix(want, r.Stdout) || int64(len(r.Stdout))+r.StdoutCut != int64(len(want)) || r.StdoutBytes != int64(len(want)) {
					t.Errorf("the result has %d bytes and counts %d as cut, of %d; %d were written", len(r.Stdout), r.StdoutCut, len(want), r.StdoutBytes)
				}
			})
		})
	}
}

// At-most-once also holds over restarts.
func TestAtMostOnceSurvivesRestarts(t *testing.T) {
	var c startCounter
	withJournals(t, 2, c.run(3*time.Second), func(t *testing.T, b *cluster) {
		ids := b.submitMany(40, tasks.Any(), func(o *tasks.Options) { o.Attempts = 1 })
		for range 10 {
			time.Sleep(2500 * time.Millisecond)
			b.killMaster()
			time.Sleep(500 * time.Millisecond)
			b.restartMaster()
		}
		for i, r := range b.awaitFinal(ids) {
			if n := c.of(r.ID); n != 1 || r.State != tasks.StateDone {
				t.Errorf("task %d: %s after %d starts, want done after one", i, r.State, n)
			}
		}
	})
}

// A task that ends the agents of its workers is considered the cause.
func TestPoisonTaskFails(t *testing.T) {
	for _, durable := range []bool{false, true} {
		t.Run(fmt.Sprint(durable), func(t *testing.T) {
			var c startCounter
			in := inBubble
			if durable {
				in = withJournals
			}
			r := c.run(time.Hour)
			in(t, 0, r, func(t *testing.T, b *cluster) {
				b.add("w1", r)
				run := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Attempts = 100 }))
				id := run.Tasks()[0].ID
				for i := range 3 {
					name := fmt.Sprintf("w%d", i+1)
					for c.of(id) == i {
						time.Sleep(10 * time.Millisecond)
					}
					time.Sleep(time.Second)
					if durable && i == 1 {
						b.killMaster()
						b.restartMaster()
						time.Sleep(time.Second)
					}
					b.kill(name)
					b.m.Remove(nodeID(name))
					b.add(fmt.Sprintf("w%d", i+2), r)
				}
				res := b.awaitFinal([]tasks.ID{id})[0]
				if res.State != tasks.StateFailed || res.Code != tasks.Poison || c.of(id) != 3 {
					t.Errorf("%s, %s, started %d times; want failed, poison, 3", res.State, res.Code, c.of(id))
				}
			})
		})
	}
}

// Attempts after the second are delayed.
func TestRepeatedAttemptsBackOff(t *testing.T) {
	var at []time.Time
	inBubble(t, 1, func(context.Context, *execution.Attempt) tasks.Outcome {
		at = append(at, time.Now())
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}, func(t *testing.T, b *cluster) {
		b.wait(b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry, o.RetryWait = 12, 0 })))
		if len(at) != 13 {
			t.Fatalf("%d attempts, want 13", len(at))
		}
		if d := at[1].Sub(at[0]); d > 10*time.Millisecond {
			t.Errorf("the second attempt came after %v, want at once", d)
		}
		for i := 2; i < len(at); i++ {
			if d := at[i].Sub(at[i-1]); d > min(100*time.Millisecond<<(i-2), life.MaxBackoff)+10*time.Millisecond {
				t.Errorf("attempt %d came after %v", i+1, d)
			}
		}
		if d := at[12].Sub(at[0]); d < time.Second {
			t.Errorf("13 attempts within %v, want them spaced out", d)
		}
	})
}

// A task without any progress, which only a bug can cause, is found and queued again.
func TestAuditRequeuesStuckTask(t *testing.T) {
	var c startCounter
	inBubble(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		busy := b.submit(cmd("busy", tasks.On("w1"), func(o *tasks.Options) { o.Slots = 2 }))
		synctest.Wait()
		run := b.submit(cmd("x", tasks.Any()))
		b.m.mu.Lock()
		t1 := run.tasks[0]
		b.m.sched.Release(&t1.Task)
		b.m.auditLocked()
		stuck := b.m.stats.Stuck
		b.m.auditLocked()
		if stuck != 1 || b.m.stats.Stuck != 1 {
			t.Errorf("the audit counts %d, and then %d, want 1 and no more", stuck, b.m.stats.Stuck)
		}
		b.m.mu.Unlock()
		b.wait(busy)
		if rs := b.wait(run); rs[0].State != tasks.StateDone {
			t.Errorf("it is %s, want done", rs[0].State)
		}
	})
}

// A worker whose link breaks while it drains may have stopped draining since.
func TestWorkerIsUsedAgainIfLinkBrokeWhileDraining(t *testing.T) {
	var c startCounter
	inBubble(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		b.wait(b.submit(cmd("a link", tasks.Any())))
		w := b.workers["w1"]
		w.w.Drain(t.Context())
		time.Sleep(5 * time.Second) // it reports that it drains
		b.net.Reset(masterHost, w.ip)
		time.Sleep(time.Second)
		w.w.Resume()
		if rs := b.wait(b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.WaitWorkers = time.Minute }))); rs[0].State != tasks.StateDone {
			t.Errorf("it is %s, want done", rs[0].State)
		}
	})
}

func TestOutputSurvivesOutageAndThenRestart(t *testing.T) {
	withSilentWorker(t, time.Hour, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
		id := r.Tasks()[0].ID
		time.Sleep(10 * time.Second)
		heal()
		time.Sleep(time.Minute)

		b.killMaster()
		b.restartMaster()
		p.end(1) <- succeeded()
		p.expect(t, time.Minute, 1, 0)

		got, _ := b.m.Task(id)
		if string(got.Stdout) != "attempt 1" || got.StdoutCut != 0 {
			t.Errorf("the output is %q, and %d bytes are cut; want all of it", got.Stdout, got.StdoutCut)
		}
	})
}
