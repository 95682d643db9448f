package master

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// printing returns a runner that writes a line every second for the given time.
func printing(seconds int, c *startCounter) runner {
	run := c.run(0)
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		run(ctx, a)
		for range seconds {
			io.WriteString(a.Stdout, "x\n")
			select {
			case <-time.After(time.Second):
			case <-ctx.Done():
				return stopped(ctx)
			}
		}
		return succeeded()
	}
}

// A worker is cut off while it runs tasks that no other worker may or can run. They continue there.
func TestTasksSurvivePartitionOfOnlyWorker(t *testing.T) {
	for _, cut := range []time.Duration{2 * time.Second, 5 * time.Second, 12 * time.Second, time.Minute} {
		t.Run(cut.String(), func(t *testing.T) {
			var c startCounter
			inBubble(t, 1, printing(20, &c), func(t *testing.T, b *cluster) {
				w := b.workers["w1"]
				bound, any := b.submit(cmd("x", tasks.On("w1"))), b.submit(cmd("x", tasks.Any()))
				time.Sleep(time.Second)
				b.net.Cut(masterHost, w.ip)
				time.Sleep(cut)
				b.net.Heal(masterHost, w.ip)
				for name, run := range map[string]*Run{"bound": bound, "any": any} {
					r := b.wait(run)[0]
					if out := strings.Repeat("x\n", 20); r.State != tasks.StateDone || r.Attempt != 1 || c.of(r.ID) != 1 || string(r.Stdout) != out {
						t.Errorf("%s: %s (%s) after %d starts with %d bytes of output, want done after one with %d", name, r.State, r.Text, c.of(r.ID), len(r.Stdout), len(out))
					}
				}
			})
		})
	}
}

// A task waits for a silent worker only while no other worker can run it.
func TestTaskMovesFromSilentWorker(t *testing.T) {
	var c startCounter
	inBubble(t, 1, c.run(10*time.Second), func(t *testing.T, b *cluster) {
		run := b.submit(cmd("x", tasks.Any()))
		time.Sleep(time.Second)
		b.net.Cut(masterHost, b.workers["w1"].ip)
		time.Sleep(20 * time.Second)
		b.add("w2", c.run(time.Second))
		start := time.Now()
		if r := b.wait(run)[0]; r.State != tasks.StateDone || r.Worker != "w2" || time.Since(start) > 5*time.Second {
			t.Errorf("%s on %q after %v, want done on w2 soon after it came", r.State, r.Worker, time.Since(start))
		}
	})
}

func TestBoundTaskWaitsUntilGiveUp(t *testing.T) {
	for _, c := range []struct {
		name    string
		change  func(*tasks.Options)
		started bool
		want    time.Duration
		code    tasks.Code
	}{
		{"not started", func(*tasks.Options) {}, false, 10 * time.Second, tasks.NeverReached},
		{"sent over a link that is dead", func(*tasks.Options) {}, false, 10 * time.Second, tasks.NeverReached},
		{"not started, detached", func(o *tasks.Options) { o.Detached = true }, false, 10 * time.Minute, tasks.NeverReached},
		{"started", func(o *tasks.Options) { o.GiveUp = time.Minute }, true, time.Minute, tasks.Lost},
		{"started, with a timeout", func(o *tasks.Options) { o.Timeout = 30 * time.Second }, true, 30 * time.Second, tasks.Timeout},
		{"started, at most once", func(o *tasks.Options) { o.Attempts = 1 }, true, 3 * time.Second, tasks.Lost},
	} {
		t.Run(c.name, func(t *testing.T) {
			var n startCounter
			inBubble(t, 1, n.run(time.Hour), func(t *testing.T, b *cluster) {
				cut := func() { b.net.Cut(masterHost, b.workers["w1"].ip) }
				if !c.started {
					cut()
					if !strings.Contains(c.name, "link") {
						time.Sleep(10 * time.Second) // the master knows by now that it is away
					}
				}
				run := b.submit(cmd("x", tasks.On("w1"), c.change))
				start := time.Now()
				if c.started {
					time.Sleep(time.Second)
					cut()
				}
				r := b.wait(run)[0]
				if took := time.Since(start); r.Code != c.code || took < c.want || took > c.want+3*time.Second {
					t.Errorf("%s (%s) after %v, want %s after about %v", r.Code, r.Text, took, c.code, c.want)
				}
				if said := fmt.Sprintf("waited %v for worker", c.want); c.code == tasks.NeverReached && !strings.Contains(r.Text, said) {
					t.Errorf("the text is %q, want %q in it", r.Text, said)
				}
			})
		})
	}
}

func TestNoticeIfWorkerIsAway(t *testing.T) {
	var c startCounter
	inBubble(t, 1, c.run(10*time.Second), func(t *testing.T, b *cluster) {
		run, f, err := b.m.SubmitFollowed(t.Context(), cmd("x", tasks.On("w1")))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		f.Notify()
		time.Sleep(time.Second)
		b.net.Cut(masterHost, b.workers["w1"].ip)
		start := time.Now()
		for {
			e, err := f.Next(t.Context())
			if err != nil {
				t.Fatalf("no notice: %v", err)
			}
			if e.Type == EventNotice {
				if e.Text != "waiting: w1 is unreachable" || time.Since(start) > 4*time.Second {
					t.Errorf("told %q after %v", e.Text, time.Since(start))
				}
				break
			}
		}
		run.Cancel(tasks.StopInterrupt) // does not wait for the worker
		start = time.Now()
		if r := b.wait(run)[0]; r.State != tasks.StateCancelled || time.Since(start) > 0 {
			t.Errorf("%s after %v, want cancelled at once", r.State, time.Since(start))
		}
	})
}

// end stops a worker's agent in an orderly way.
func (b *cluster) end(name string) {
	w := b.workers[name]
	delete(b.workers, name)
	w.stop(b.t)
}

// The stop of an agent interrupts its tasks. That counts neither as an attempt nor as a dead worker.
func TestStoppedWorkerInterruptsTasks(t *testing.T) {
	var c startCounter
	hang := c.run(time.Hour)
	inBubble(t, 1, hang, func(t *testing.T, b *cluster) {
		run, once := b.submit(cmd("x", tasks.On("w1"), func(o *tasks.Options) { o.Attempts = 2 })), b.submit(cmd("y", tasks.Any(), func(o *tasks.Options) { o.Attempts = 1 }))
		for range 30 {
			time.Sleep(2 * awayInterval) // the master dials the worker in that time
			w := b.workers["w1"]
			ctx, cancel := context.WithTimeout(t.Context(), time.Second)
			if err := w.w.Drain(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Fatalf("Drain = %v, want DeadlineExceeded, because a task still runs", err)
			}
			cancel()
			if err := w.w.Stop(t.Context()); err != nil {
				t.Fatalf("Stop = %v", err)
			}
			b.end("w1")
			b.add("w1", hang)
		}
		b.end("w1")
		b.add("w1", c.run(time.Second))
		if r := b.wait(run)[0]; r.State != tasks.StateDone {
			t.Errorf("%s (%s), want done after any number of stops", r.State, r.Text)
		}
		if r := b.wait(once)[0]; r.Code != tasks.Stopped || r.Text != "worker stopped" || c.of(r.ID) != 1 {
			t.Errorf("at most once: %s (%s) after %d starts, want that the worker was stopped, after one", r.Code, r.Text, c.of(r.ID))
		}
	})
}

func TestMissingWorkersAreReported(t *testing.T) {
	var c startCounter
	inBubble(t, 3, c.run(0), func(t *testing.T, b *cluster) {
		b.m.Remove(b.workers["w2"].id)
		b.m.Depart(b.workers["w3"].id)
		time.Sleep(40 * time.Second)
		want := []string{"w2 is down (failed 40 s ago); hint: if w2 is gone for good, remove it with: scagent force-leave w2", "w3 is down (left 40 s ago)"}
		var got []string
		for _, m := range b.submit(cmd("x", tasks.All())).Missing() {
			got = append(got, m.String())
		}
		if strings.Join(got, "; ") != strings.Join(want, "; ") {
			t.Errorf("missing %q, want %q", got, want)
		}
		if m := b.submit(cmd("x", tasks.Any())).Missing(); len(m) > 0 {
			t.Errorf("for any one worker %v are missing, want none", m)
		}
		for _, s := range []tasks.Submission{cmd("x", tasks.On("w2")), cmd("x", tasks.All(), func(o *tasks.Options) { o.ExpectAll = true })} {
			s.Options.WaitWorkers = time.Second
			want := "w2 is down (failed 4"
			if s.Options.ExpectAll {
				want = "all workers are expected, but w2, w3 are down; note: w2 failed 4"
			}
			if _, err := b.m.Submit(t.Context(), s); !errors.Is(err, tasks.ErrNoMatch) || !strings.Contains(err.Error(), want) {
				t.Errorf("Submit for %+v = %v, want that w2 is missing", s.Target, err)
			}
		}
		time.Sleep(10 * time.Minute)
		if m := b.submit(cmd("x", tasks.All())).Missing(); len(m) != 1 || m[0].Name != "w2" {
			t.Errorf("10 minutes later %v are missing, want w2, which the pool still lists as failed", m)
		}
		b.m.Depart(b.workers["w2"].id) // its leave message came late
		if m := b.submit(cmd("x", tasks.All())).Missing(); len(m) > 0 {
			t.Errorf("%v are missing, want none, because w2 left more than 10 minutes ago", m)
		}
	})
}

func TestWorkerNamedTwiceGetsOneTask(t *testing.T) {
	var c startCounter
	inBubble(t, 2, c.run(0), func(t *testing.T, b *cluster) {
		b.m.Remove(b.workers["w2"].id)
		time.Sleep(time.Second)
		run := b.submit(cmd("x", tasks.On("w1", "w2", "w2", "w1"), detached))
		if got := len(run.Tasks()); got != 2 {
			t.Errorf("%d tasks for w1 and the absent w2, want 2", got)
		}
	})
}

// While a client follows a run, it waits only a minute for a worker that failed, unless the client says how long.
func TestFollowedRunWaitsShortlyForFailedWorker(t *testing.T) {
	t.Parallel()
	cut := func(b *cluster) { b.net.Cut(masterHost, b.workers["w2"].ip) }
	for _, c := range []struct {
		name     string
		end      func(*cluster)
		followed bool
		change   func(*tasks.Options)
		want     time.Duration
	}{
		{"cut off", cut, true, func(*tasks.Options) {}, time.Minute},
		{"killed", func(b *cluster) { b.kill("w2") }, true, func(*tasks.Options) {}, time.Minute},
		{"stopped", func(b *cluster) { b.end("w2") }, true, func(*tasks.Options) {}, 10 * time.Minute},
		{"left", func(b *cluster) { cut(b); b.m.Depart(b.workers["w2"].id) }, true, func(*tasks.Options) {}, 10 * time.Minute},
		{"not followed", cut, false, func(*tasks.Options) {}, 10 * time.Minute},
		{"detached", cut, true, detached, 10 * time.Minute},
		{"with -give-up", cut, true, func(o *tasks.Options) { o.GiveUp = 3 * time.Minute }, 3 * time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			var n startCounter
			inBubble(t, 2, n.run(2*time.Second), func(t *testing.T, b *cluster) {
				run, f, err := b.m.SubmitFollowed(t.Context(), cmd("x", tasks.All(), c.change))
				if err != nil {
					t.Fatal(err)
				}
				if !c.followed {
					f.Close()
				}
				time.Sleep(time.Second)
				c.end(b)
				start := time.Now()
				rs := b.wait(run)
				if took := time.Since(start); rs[0].State != tasks.StateDone || rs[1].State != tasks.StateLost || took < c.want-time.Second || took > c.want+5*time.Second {
					t.Errorf("%s and %s (%s) after %v, want done and lost after %v", rs[0].State, rs[1].State, rs[1].Text, took, c.want)
				}
				f.Close()
			})
		})
	}
}

// Four workers are restarted one after the other, with 30 s for their running tasks. There are 200 tasks
// of 1 to 20 s; half of them are at-most-once tasks, and some are bound to a worker.
func TestRollingRestartLosesNoTask(t *testing.T) {
	t.Parallel()
	var c startCounter
	work := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		return c.run(time.Duration(1+a.ID[15]%20)*time.Second)(ctx, a)
	}
	withJournals(t, 4, work, func(t *testing.T, b *cluster) {
		var runs []*Run
		for i := range suite.Size(80, 200) {
			target := tasks.Any()
			if i%5 == 0 {
				target = tasks.On(fmt.Sprintf("w%d", 1+i/5%4))
			}
			runs = append(runs, b.submit(cmd("x", target, func(o *tasks.Options) {
				o.Detached = true
				if i%2 == 0 {
					o.Attempts = 1
				}
			})))
		}
		for i := range 4 {
			name := fmt.Sprintf("w%d", i+1)
			ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
			if err := b.workers[name].w.Drain(ctx); err != nil {
				t.Errorf("Drain of %s = %v", name, err)
			}
			cancel()
			b.m.Depart(b.workers[name].id)
			b.end(name)
			time.Sleep(time.Second)
			b.add(name, work)
		}
		for _, run := range runs {
			if r := b.wait(run)[0]; r.State != tasks.StateDone || c.of(r.ID) != 1 {
				t.Errorf("task %s: %s (%s) after %d starts, want done after one", r.ID, r.State, r.Text, c.of(r.ID))
			}
		}
	})
}
