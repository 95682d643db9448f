package master

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// puppets runs attempts that end when the test says so.
type puppets struct {
	mu      sync.Mutex
	ends    map[uint32]chan tasks.Outcome // by number of the attempt
	starts  int
	running int
}

func (p *puppets) end(number uint32) chan tasks.Outcome {
	p.mu.Lock()
	defer p.mu.Unlock()

	if p.ends == nil {
		p.ends = map[uint32]chan tasks.Outcome{}
	}
	if p.ends[number] == nil {
		p.ends[number] = make(chan tasks.Outcome, 1)
	}
	return p.ends[number]
}

func (p *puppets) count(starts, running int) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.starts += starts
	p.running += running
}

func (p *puppets) run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	p.count(1, 1)
	defer p.count(0, -1)

	fmt.Fprintf(a.Stdout, "attempt %d", a.N)
	select {
	case o := <-p.end(a.N):
		return o
	case <-ctx.Done():
		return stopped(ctx)
	}
}

// expect waits for a while, and checks how many attempts have started and how many run.
func (p *puppets) expect(t *testing.T, after time.Duration, starts, running int) {
	t.Helper()
	time.Sleep(after)

	p.mu.Lock()
	defer p.mu.Unlock()
	if p.starts != starts || p.running != running {
		t.Fatalf("%d attempts have started and %d run, want %d and %d", p.starts, p.running, starts, running)
	}
}

// withSilentWorker runs a detached task for a while, and then cuts its worker off. heal ends that.
func withSilentWorker(t *testing.T, age time.Duration, test func(t *testing.T, b *cluster, p *puppets, r *Run, heal func())) {
	p := &puppets{}
	withJournals(t, 2, p.run, func(t *testing.T, b *cluster) {
		r := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Detached = true }))
		p.expect(t, age, 1, 1)

		ip := b.workers[r.Tasks()[0].Worker].ip
		b.net.Cut(masterHost, ip)
		test(t, b, p, r, func() { b.net.Heal(masterHost, ip) })
	})
}

func TestPatienceGrowsWithAgeOfAttempt(t *testing.T) {
	withSilentWorker(t, 4*time.Minute, func(t *testing.T, b *cluster, p *puppets, r *Run, _ func()) {
		p.expect(t, 40*time.Second, 1, 1)
		got, _ := b.m.Task(r.Tasks()[0].ID)
		if !strings.Contains(got.Waits, "has been silent for 4") || !strings.Contains(got.Waits, "another attempt will start in") {
			t.Errorf("the task waits for %q, want the silence and what follows", got.Waits)
		}
		p.expect(t, 25*time.Second, 2, 2)
	})
}

func TestOlderAttemptWinsWithItsOutput(t *testing.T) {
	withSilentWorker(t, time.Second, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
		p.expect(t, 10*time.Second, 2, 2)
		heal()
		p.expect(t, 20*time.Second, 2, 2)

		p.end(1) <- succeeded()
		if got := b.wait(r)[0]; got.State != tasks.StateDone || got.Attempt != 1 || string(got.Stdout) != "attempt 1" {
			t.Errorf("the task is %s by attempt %d with %q, want it done by attempt 1", got.State, got.Attempt, got.Stdout)
		}
		p.expect(t, time.Second, 2, 0)
	})
}

func TestFailureWaitsForOtherAttempt(t *testing.T) {
	for failing, other := range map[uint32]uint32{1: 2, 2: 1} {
		withSilentWorker(t, time.Second, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
			p.expect(t, 10*time.Second, 2, 2)
			heal()
			p.end(failing) <- tasks.Outcome{Code: tasks.Exit, Exit: 1}
			p.expect(t, 20*time.Second, 2, 1)

			p.end(other) <- succeeded()
			if got := b.wait(r)[0]; got.State != tasks.StateDone || got.Attempt != other {
				t.Errorf("the task is %s by attempt %d, want it done by attempt %d", got.State, got.Attempt, other)
			}
		})
	}
}

func TestKeptFailureCountsAfterGiveUp(t *testing.T) {
	withSilentWorker(t, time.Second, func(t *testing.T, b *cluster, p *puppets, r *Run, _ func()) {
		p.end(2) <- tasks.Outcome{Code: tasks.Exit, Exit: 7}
		if got := b.wait(r)[0]; got.State != tasks.StateFailed || got.Exit != 7 {
			t.Errorf("the task is %s with status %d, want the failure of attempt 2", got.State, got.Exit)
		}
		p.expect(t, 0, 2, 1)
	})
}

func TestRetryBesideSilentAttemptWaits(t *testing.T) {
	for name, c := range map[string]struct {
		giveUp   time.Duration
		restarts bool
		hedge    bool
	}{
		"silent throughout":  {giveUp: 24 * time.Hour},
		"given up meanwhile": {},
		"master restarts":    {giveUp: 24 * time.Hour, restarts: true},
		"hedged":             {giveUp: 24 * time.Hour, hedge: true},
	} {
		t.Run(name, func(t *testing.T) {
			withRetryBesideSilentAttempt(t, func(o *tasks.Options) { o.GiveUp, o.Hedge = c.giveUp, c.hedge }, func(t *testing.T, b *cluster, p *puppets, _ *Run, _ func()) {
				if c.restarts {
					b.killMaster()
					b.restartMaster()
				}
				p.expect(t, 55*time.Minute, 2, 1)
				p.expect(t, 25*time.Minute, 3, 2)
			})
		})
	}
}

func TestSilentAttemptCanSucceedDuringWaitForRetry(t *testing.T) {
	withRetryBesideSilentAttempt(t, func(*tasks.Options) {}, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
		heal()
		p.end(1) <- succeeded()
		if got := b.wait(r)[0]; got.State != tasks.StateDone || got.Attempt != 1 {
			t.Errorf("the task is %s by attempt %d, want it done by attempt 1", got.State, got.Attempt)
		}
	})
}

func TestFailureOfSilentAttemptLeavesThePlannedRetryAlone(t *testing.T) {
	withRetryBesideSilentAttempt(t, func(*tasks.Options) {}, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
		p.end(1) <- tasks.Outcome{Code: tasks.Exit, Exit: 1}
		heal()
		p.expect(t, 55*time.Minute, 2, 0)
		p.expect(t, 25*time.Minute, 3, 1)

		// All three retries are left for attempts 3 to 5.
		for number := range uint32(2) {
			p.end(3 + number) <- tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		p.end(5) <- succeeded()
		time.Sleep(3 * time.Hour)
		if got := b.wait(r)[0]; got.State != tasks.StateDone {
			t.Errorf("the task is %s by attempt %d, want it done by its third retry", got.State, got.Attempt)
		}
	})
}

func TestCancelEndsWaitForRetryBesideSilentAttempt(t *testing.T) {
	withRetryBesideSilentAttempt(t, func(*tasks.Options) {}, func(t *testing.T, b *cluster, _ *puppets, r *Run, _ func()) {
		began := time.Now()
		b.m.Cancel(r.ID(), tasks.StopCancel)
		if got := b.wait(r)[0]; got.State != tasks.StateCancelled || time.Since(began) > time.Minute {
			t.Errorf("the task is %s after %v, want it cancelled at once", got.State, time.Since(began))
		}
	})
}

// withRetryBesideSilentAttempt starts a task that waits an hour before each retry. The worker of
// attempt 1 is cut off until heal is called, and attempt 2 has just failed.
func withRetryBesideSilentAttempt(t *testing.T, change func(*tasks.Options), test func(t *testing.T, b *cluster, p *puppets, r *Run, heal func())) {
	p := &puppets{}
	withJournals(t, 2, p.run, func(t *testing.T, b *cluster) {
		r := b.submit(cmd("x", tasks.Any(), change, func(o *tasks.Options) {
			o.Detached = true
			o.Retry = 3
			o.RetryWait = time.Hour
		}))
		p.expect(t, time.Second, 1, 1)

		ip := b.workers[r.Tasks()[0].Worker].ip
		b.net.Cut(masterHost, ip)
		p.end(2) <- tasks.Outcome{Code: tasks.Exit, Exit: 1}
		p.expect(t, time.Minute, 2, 1)

		test(t, b, p, r, func() { b.net.Heal(masterHost, ip) })
	})
}

func TestCancelReachesWorkerThatReturns(t *testing.T) {
	withSilentWorker(t, time.Second, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
		p.expect(t, 10*time.Second, 2, 2)
		r.Cancel(tasks.StopCancel)
		p.expect(t, time.Minute, 2, 1)
		heal()
		p.expect(t, 20*time.Second, 2, 0)
	})
}

func TestRestartedMasterKeepsAllOpenAttempts(t *testing.T) {
	withSilentWorker(t, time.Second, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
		p.expect(t, 10*time.Second, 2, 2)
		id := r.Tasks()[0].ID
		b.killMaster()
		heal()
		b.restartMaster()
		p.expect(t, time.Minute, 2, 2)

		p.end(1) <- succeeded()
		p.expect(t, time.Second, 2, 0)
		if got, _ := b.m.Task(id); got.State != tasks.StateDone || got.Attempt != 1 {
			t.Errorf("the task is %s by attempt %d, want it done by attempt 1", got.State, got.Attempt)
		}
	})
}

func TestOutageOfMasterCostsNoAttempt(t *testing.T) {
	withSilentWorker(t, time.Second, func(t *testing.T, b *cluster, p *puppets, r *Run, _ func()) {
		for _, w := range b.workers {
			b.net.Cut(masterHost, w.ip)
		}
		time.Sleep(4 * time.Minute)
		b.net.HealAll()
		p.expect(t, time.Minute, 1, 1)
	})
}

func TestHedgeRepeatsStragglerElsewhere(t *testing.T) {
	run := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] == "slow" && a.N == 1 {
			return stopped(ctx)
		}
		time.Sleep(time.Second)
		return succeeded()
	}

	inBubble(t, 2, run, func(t *testing.T, b *cluster) {
		options := tasks.DefaultOptions()
		options.Hedge = true
		batch, err := b.m.OpenBatch(tasks.Any(), options, 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, what := range []string{"slow", "fast", "fast"} {
			if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{what}}); err != nil {
				t.Fatal(err)
			}
		}
		batch.Seal()

		begin := time.Now()
		got := b.wait(batch.Run)[0]
		if took := time.Since(begin); got.Attempt != 2 || took < 4*time.Second || took > 5*time.Second {
			t.Errorf("attempt %d has ended the straggler after %v, want attempt 2 after three medians and its own run", got.Attempt, took)
		}
	})
}

func TestHedgeContinuesAfterRestartOfMaster(t *testing.T) {
	run := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Index == 0 && a.N == 1 {
			return stopped(ctx)
		}
		time.Sleep(10 * time.Second)
		return succeeded()
	}

	withJournals(t, 2, run, func(t *testing.T, b *cluster) {
		id := b.detachedList("x", 3, 0, func(o *tasks.Options) { o.Hedge = true })
		time.Sleep(25 * time.Second)
		b.killMaster()
		b.restartMaster()

		time.Sleep(time.Minute)
		b.wantCounts(id, Counts{Done: 3})
	})
}

func TestTaskThatHasRunIsNotCalledNeverReached(t *testing.T) {
	p := &puppets{}
	withJournals(t, 1, p.run, func(t *testing.T, b *cluster) {
		r := b.submit(cmd("x", tasks.On("w1"), func(o *tasks.Options) { o.Detached = true }))
		p.expect(t, time.Minute, 1, 1)
		b.shutDown("w1") // the attempt does not count

		if got := b.wait(r)[0]; !strings.HasPrefix(got.Text, "lost while running: waited") {
			t.Errorf("the task ends with %q, want it lost while running", got.Text)
		}
	})
}

func TestDetachedAttemptOutlastsMasterWithoutOtherWorker(t *testing.T) {
	for _, target := range []tasks.Target{tasks.Any(), tasks.On("w1")} {
		p := &puppets{}
		withJournals(t, 1, p.run, func(t *testing.T, b *cluster) {
			r := b.submit(cmd("x", target, func(o *tasks.Options) { o.Detached = true }))
			p.expect(t, time.Minute, 1, 1)

			b.net.Cut(masterHost, b.workers["w1"].ip)
			time.Sleep(time.Hour)
			b.net.Heal(masterHost, b.workers["w1"].ip)
			p.expect(t, time.Minute, 1, 1)

			p.end(1) <- succeeded()
			if got := b.wait(r)[0]; got.State != tasks.StateDone || got.Attempt != 1 {
				t.Errorf("the task is %s by attempt %d, want it done by attempt 1", got.State, got.Attempt)
			}
		})
	}
}

func TestBoundAttemptIsGivenUpWhileOtherWorkerAnswers(t *testing.T) {
	p := &puppets{}
	withJournals(t, 2, p.run, func(t *testing.T, b *cluster) {
		r := b.submit(cmd("x", tasks.On("w1"), func(o *tasks.Options) { o.Detached = true }))
		p.expect(t, time.Minute, 1, 1)

		b.net.Cut(masterHost, b.workers["w1"].ip)
		time.Sleep(tasks.DefaultGiveUp + time.Minute)
		if got := r.Tasks()[0]; got.State != tasks.StateLost {
			t.Errorf("the task is %s, want it lost", got.State)
		}
	})
}

func TestFailureDoesNotCountAfterNewerAttemptWasStopped(t *testing.T) {
	withSilentWorker(t, time.Second, func(t *testing.T, b *cluster, p *puppets, r *Run, heal func()) {
		p.expect(t, 20*time.Second, 2, 2)
		newer := r.Tasks()[0].Worker
		heal()
		p.expect(t, 20*time.Second, 2, 2)
		b.shutDown(newer)
		p.expect(t, 5*time.Second, 2, 1)

		p.end(1) <- tasks.Outcome{Code: tasks.Exit, Exit: 1}
		p.end(3) <- succeeded()
		if got := b.wait(r)[0]; got.State != tasks.StateDone || got.Attempt != 3 {
			t.Errorf("the task is %s by attempt %d, want it done by attempt 3", got.State, got.Attempt)
		}
	})
}
