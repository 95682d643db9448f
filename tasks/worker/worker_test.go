package worker

import (
	"context"
	"errors"
	"fmt"
	"math"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

func TestCancelAnswersRunningAndQueuedAttempts(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1)
		expect(t, h, "started 1")
		offer(l, "a", 2)
		expect(t, h, "")
		offer(l, "a", 2) // it is known, so the answer is its phase
		expect(t, h, "accept 2 queued")
		l.SendCancel(key("a", 2), tasks.StopCancel)
		expect(t, h, "result 2 cancelled")
		l.SendCancel(key("a", 1), tasks.StopCancel)
		expect(t, h, "result 1 cancelled")
		l.SendCancel(key("a", 9), tasks.StopCancel)
		expect(t, h, "state 9 unknown")
	})
}

func TestAtMostOnceAttemptStartsOnlyWhenGranted(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1, atMostOnce)
		expect(t, h, "accept 1 ready")
		offer(l, "a", 2, atMostOnce)
		expect(t, h, "")
		l.SendGrant(key("a", 2)) // it has no slot yet
		expect(t, h, "")
		l.SendGrant(key("a", 1))
		expect(t, h, "started 1")
		l.SendCancel(key("a", 1), tasks.StopCancel)
		expect(t, h, "result 1 cancelled, accept 2 ready")
	})
}

func TestAtMostOnceAttemptStopsAfterLease(t *testing.T) {
	var once, other time.Duration
	start := time.Now()
	inRig(t, 2, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			<-ctx.Done()
			if a.N == 1 {
				once = time.Since(start)
			} else {
				other = time.Since(start)
			}
			return tasks.Outcome{Code: tasks.Cancelled}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1, atMostOnce)
		l.SendGrant(key("a", 1))
		h.take()
		l.SendGrant(key("a", 1))
		offer(l, "a", 2)
		h.take()
		start = time.Now()
		r.mhubs["a"].Close()
		time.Sleep(time.Hour) // of the bubble
		synctest.Wait()
		if once < 2*time.Second || once > 4*time.Second || other < 9*time.Minute || other > 11*time.Minute {
			t.Errorf("the at-most-once attempt ended after %v, the other after %v; want about the lease of 3s and about 10m", once, other)
		}
	})
}

// The master is gone for longer than the lease. The first attempt loses its slot, and the second one may start
// in the moment in which it would have left the queue.
func TestStartedAttemptOutlivesItsTimeInQueue(t *testing.T) {
	for range 20 { // the order of the two timers differs
		inRig(t, 1, func(c *Config) {
			c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
				select {
				case <-ctx.Done():
					t.Error("it was stopped as soon as it had started")
				case <-time.After(time.Minute):
				}
				return tasks.Outcome{}
			})
		}, func(t *testing.T, r *rig) {
			l, h := r.link("a")
			offer(l, "a", 1, atMostOnce)
			offer(l, "a", 2)
			h.take()
			r.mhubs["a"].Close()
			time.Sleep(2 * time.Minute)
		})
	}
}

func TestMastersShareSlotsInTurn(t *testing.T) {
	var mu sync.Mutex
	var order []string
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			mu.Lock()
			order = append(order, string(a.ID[:1]))
			mu.Unlock()
			time.Sleep(time.Second) // of the bubble
			return tasks.Outcome{}
		})
	}, func(t *testing.T, r *rig) {
		a, _ := r.link("a")
		for n := range uint32(6) {
			offer(a, "a", n+1)
		}
		synctest.Wait()
		b, _ := r.link("b")
		for n := range uint32(3) {
			offer(b, "b", n+1)
		}
		time.Sleep(time.Minute) // of the bubble
		mu.Lock()
		defer mu.Unlock()
		if got, want := strings.Join(order, ""), "abababaaa"; got != want {
			t.Errorf("order = %s, want %s: the masters take turns once both wait", got, want)
		}
	})
}

func TestRecallReturnsOnlyQueuedAttempts(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		for n := range uint32(3) {
			offer(l, "a", n+1)
		}
		h.take()
		l.SendRecall([]wire.Key{key("a", 1), key("a", 3), key("a", 7)})
		expect(t, h, "given back [3]")
	})
}

func TestReattachStopsUnnamedAttempts(t *testing.T) {
	inRig(t, 2, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			fmt.Fprint(a.Stdout, "hello")
			if a.N == 1 {
				time.Sleep(time.Second) // of the bubble
				return tasks.Outcome{}
			}
			<-ctx.Done()
			return tasks.Outcome{Code: tasks.Cancelled}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		for n := range uint32(4) {
			offer(l, "a", n+1)
		}
		expect(t, h, "started 1, started 2")
		r.net.Reset(workerHost, "10.0.1.1")
		time.Sleep(2 * time.Second) // of the bubble: 1 ends, and 3 starts, while there is no link
		l, h = r.link("a")
		h.output = map[wire.Key]string{}
		l.SendReattach([]wire.Held{{Key: key("a", 1), Received: 3}, {Key: key("a", 3)}, {Key: key("a", 9)}})
		got := h.take()
		for _, want := range []string{"state 1 finished", "state 3 running", "state 9 unknown", "result 1", "started 3"} {
			if !strings.Contains(got, want) {
				t.Errorf("the master heard %q, want %q in it", got, want)
			}
		}
		if h.output[key("a", 1)] != "lo" || h.output[key("a", 3)] != "hello" {
			t.Errorf("output sent again: %v, want the missing rest of 1 and all of 3", h.output)
		}
		if ld := r.w.Load(); ld.Busy != 1 || ld.Queued != 0 {
			t.Errorf("load = %+v, want 3 alone, since the master did not name 2 and 4", ld)
		}
		l.SendAck(key("a", 1), 1<<20)
		synctest.Wait()
		l.SendReattach([]wire.Held{{Key: key("a", 1)}, {Key: key("a", 3)}})
		if got := h.take(); !strings.Contains(got, "state 1 unknown") {
			t.Errorf("after the ack the master heard %q, want 1 to be unknown", got)
		}
	})
}

// Runners need not measure the time of an attempt.
func TestOutcomeHasTimeOfRunner(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(3 * time.Second) // of the bubble
			return tasks.Outcome{}
		})
	}, func(t *testing.T, r *rig) {
		l, _ := r.link("a")
		offer(l, "a", 1)
		time.Sleep(time.Minute) // of the bubble
		if ran := r.w.Stats().Ran[Ending{tasks.Command, tasks.OK}]; ran.Count() != 1 || ran.Seconds() != 3 {
			t.Errorf("%d outcomes with %v s from Started to Finished, want one with 3 s", ran.Count(), ran.Seconds())
		}
	})
}

func TestTimeoutStopsAttempt(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			<-ctx.Done()
			if why, ok := errors.AsType[*tasks.StopError](context.Cause(ctx)); ok && why.Reason == tasks.StopTimeout {
				return tasks.Outcome{Code: tasks.Timeout}
			}
			return tasks.Outcome{Code: tasks.Cancelled}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1, func(o *wire.Offer) { o.Timeout = time.Second })
		time.Sleep(900 * time.Millisecond) // of the bubble
		expect(t, h, "started 1")
		time.Sleep(200 * time.Millisecond) // of the bubble
		expect(t, h, "result 1 timeout")
	})
}

func TestUnrunnableOffersAreRejected(t *testing.T) {
	for _, c := range []struct {
		name   string
		change func(*wire.Offer)
		want   string
	}{
		{"more slots than there are", func(o *wire.Offer) { o.Slots = 3 }, "reject 1 refused"},
		{"no slots", func(o *wire.Offer) { o.Slots = 0 }, "reject 1 refused"},
		{"a kind without runner", func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.JS, Source: "1"})
		}, "reject 1 refused"},
		{"a task that no worker could run", func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Inputs: []tasks.Input{{Name: "../x"}}})
		}, "reject 1 refused"},
		{"not a task", func(o *wire.Offer) { o.Spec = []byte("nonsense") }, "reject 1 refused"},
		{"nothing", func(o *wire.Offer) { o.Spec = nil }, "reject 1 refused"},
		{"as many slots as there can be", func(o *wire.Offer) { o.Slots = 1<<32 - 1 }, "reject 1 refused"},
		{"two ways to run", func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Shell: "x"})
		}, "reject 1 refused"},
		{"an input 5,000 deep", func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Inputs: []tasks.Input{{Name: strings.Repeat("d/", 5000) + "x"}}})
		}, "reject 1 refused"},
		{"a task of a mebibyte", func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Stdin: &tasks.Content{Inline: make([]byte, 900<<10)}})
		}, "reject 1 refused"},
	} {
		t.Run(c.name, func(t *testing.T) {
			inRig(t, 2, nil, func(t *testing.T, r *rig) {
				l, h := r.link("a")
				offer(l, "a", 1, c.change)
				expect(t, h, c.want)
			})
		})
	}
}

// Messages that do not fit the phase of an attempt are answered or ignored, and change nothing.
func TestLateMessagesChangeNothing(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(context.Context, *execution.Attempt) tasks.Outcome { return tasks.Outcome{} })
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1)
		expect(t, h, "result 1")
		k := key("a", 1)
		for range 1000 {
			l.SendCancel(k, tasks.StopCancel)
			l.SendCancel(k, tasks.StopReason(200))
			l.SendGrant(k)
			l.SendWindow(k, 1<<32-1)
		}
		expect(t, h, "")
		l.SendRecall([]wire.Key{k, k, {}})
		expect(t, h, "given back []")
		l.SendReattach([]wire.Held{{Key: k, Received: 1<<64 - 1, Taken: 1<<64 - 1}, {Key: k}, {}})
		expect(t, h, "state 1 finished, state 1 finished, state 0 unknown")
		l.SendAck(k, 1<<20)
		l.SendAck(k, 1<<20)
		expect(t, h, "") // acks travel last
		l.SendCancel(k, tasks.StopCancel)
		expect(t, h, "state 1 unknown")
		if n := len(r.w.attempts); n != 0 || r.w.busy != 0 {
			t.Errorf("%d attempts and %d slots are left, want none", n, r.w.busy)
		}
	})
}

func TestQueueIsBounded(t *testing.T) {
	inRig(t, 1, func(c *Config) { c.MaxQueued = 1 }, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		for n := range uint32(3) {
			offer(l, "a", n+1)
		}
		expect(t, h, "reject 3 busy, started 1")
	})
}

func TestDrainRejectsQueuedAndWaitsForRunning(t *testing.T) {
	inRig(t, 1, func(c *Config) {
		c.Runners[tasks.Command] = runFunc(func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(10 * time.Second) // of the bubble
			return tasks.Outcome{}
		})
	}, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1)
		offer(l, "a", 2)
		expect(t, h, "started 1")
		ctx, cancel := context.WithTimeout(t.Context(), time.Second)
		defer cancel()
		if err := r.w.Drain(ctx); !errors.Is(err, context.DeadlineExceeded) {
			t.Errorf("Drain with 1s = %v, want deadline exceeded", err)
		}
		offer(l, "a", 3)
		expect(t, h, "reject 2 draining, reject 3 draining")
		if err := r.w.Drain(t.Context()); err != nil {
			t.Errorf("Drain = %v", err)
		}
		expect(t, h, "result 1")
	})
}

// The suite platforms runs this test with 32 bits.
func TestIndexNeverOverflows(t *testing.T) {
	want := "result 1"
	if math.MaxInt == math.MaxInt32 {
		want = "result 1 refused"
	}

	check := runFunc(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		if int64(a.Index) != 1<<31 {
			t.Errorf("the attempt has the index %d", a.Index)
		}
		return tasks.Outcome{}
	})
	inRig(t, 1, func(c *Config) { c.Runners[tasks.Function] = check }, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1, func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Function, Name: "f"})
			o.Index = 1 << 31
		})
		expect(t, h, want)
	})
}

func TestKillEndsShippedCall(t *testing.T) {
	deaf := runFunc(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		select {
		case <-a.Kill:
		case <-time.After(30 * time.Second):
		}
		return tasks.Outcome{Code: tasks.Cancelled}
	})
	inRig(t, 1, func(c *Config) { c.Runners[tasks.Function] = deaf }, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		program := tasks.Input{Name: "program", Content: tasks.Content{Blob: strings.Repeat("a", 64), Size: 1}}
		offer(l, "a", 1, func(o *wire.Offer) {
			o.Spec = wire.AppendTask(nil, &tasks.Task{Kind: tasks.Function, Name: "f", Added: tasks.Added{Ship: tasks.Platform}, Inputs: []tasks.Input{program}})
		})
		expect(t, h, "started 1")
		l.SendCancel(key("a", 1), tasks.StopCancel)
		expect(t, h, "")
		l.SendCancel(key("a", 1), tasks.StopKill)
		expect(t, h, "result 1 cancelled")
	})
}

func TestMasterCannotControlAttemptsOfAnother(t *testing.T) {
	inRig(t, 1, nil, func(t *testing.T, r *rig) {
		a, ha := r.link("a")
		offer(a, "a", 1)
		offer(a, "a", 2)
		expect(t, ha, "started 1")
		b, hb := r.link("b")
		b.SendCancel(key("a", 1), tasks.StopKill)
		b.SendRecall([]wire.Key{key("a", 2)})
		offer(b, "a", 1)
		b.SendReattach([]wire.Held{{Key: key("a", 1)}})
		expect(t, hb, "state 1 unknown, given back [], reject 1 refused, state 1 unknown")
		expect(t, ha, "")
		if ld := r.w.Load(); ld.Busy != 1 || ld.Queued != 1 {
			t.Errorf("load = %+v, want both attempts still there", ld)
		}
	})
}

// sendResult sends an outcome as a worker does.
func sendResult(l *wire.Link, k wire.Key, o *tasks.Outcome) error {
	r, err := wire.NewResult(k, o)
	if err != nil {
		return err
	}
	return l.SendResult(r)
}

// An attempt that waits for its grant has a slot and is about to run.
func TestDrainWaitsForAttemptsAwaitingGrant(t *testing.T) {
	inRig(t, 2, nil, func(t *testing.T, r *rig) {
		l, h := r.link("a")
		offer(l, "a", 1, atMostOnce)
		offer(l, "a", 2, atMostOnce)
		expect(t, h, "accept 1 ready, accept 2 ready")
		drained := make(chan error, 1)
		go func() { drained <- r.w.Drain(t.Context()) }()
		synctest.Wait()
		select {
		case err := <-drained:
			t.Fatalf("Drain = %v while two attempts wait for their grants", err)
		default:
		}
		l.SendGrant(key("a", 1))
		expect(t, h, "started 1")
		l.SendCancel(key("a", 1), tasks.StopCancel)
		expect(t, h, "result 1 cancelled")
		l.SendCancel(key("a", 2), tasks.StopCancel)
		expect(t, h, "result 2 cancelled")
		synctest.Wait()
		select {
		case err := <-drained:
			if err != nil {
				t.Errorf("Drain = %v", err)
			}
		default:
			t.Error("Drain still waits though nothing is left")
		}
	})
}
