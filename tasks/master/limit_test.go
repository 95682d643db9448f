package master

import (
	"context"
	"fmt"
	"io"
	"log"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/test/harness/suite"
)

// limitLog runs tasks whose argv[0] is "LABEL DURATION", optionally followed by "fails" or "prepares", and records their programs.
type limitLog struct {
	mu   sync.Mutex
	runs []*loggedRun
}

type loggedRun struct {
	label      string
	start, end time.Time // end is zero while it runs
}

func (l *limitLog) run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	words := strings.Fields(a.Task.Argv[0])
	took, _ := time.ParseDuration(words[1])
	if slices.Contains(words, "prepares") {
		a.Preparing("sets up")
		time.Sleep(time.Minute)
		a.Preparing("")
	}

	r := &loggedRun{label: words[0], start: time.Now()}
	l.mu.Lock()
	l.runs = append(l.runs, r)
	l.mu.Unlock()

	defer func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		r.end = time.Now()
	}()

	select {
	case <-ctx.Done():
		time.Sleep(time.Second) // it takes a moment to stop
		return stopped(ctx)
	case <-time.After(took):
	}

	if slices.Contains(words, "fails") {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}
	return succeeded()
}

// of returns copies of the runs whose label contains a text.
func (l *limitLog) of(text string) (runs []loggedRun) {
	l.mu.Lock()
	defer l.mu.Unlock()

	for _, r := range l.runs {
		if strings.Contains(r.label, text) {
			runs = append(runs, *r)
		}
	}
	return runs
}

// order returns the labels in the order of their starts.
func (l *limitLog) order(text string) string {
	var labels []string
	for _, r := range l.of(text) {
		labels = append(labels, r.label)
	}
	return strings.Join(labels, " ")
}

// peak returns the most runs that overlapped or, if per is not 0, that started within that time.
func (l *limitLog) peak(text string, per time.Duration) (most int) {
	runs := l.of(text)
	for i, r := range runs {
		n := 1
		for _, earlier := range runs[:i] {
			overlaps := earlier.end.IsZero() || earlier.end.After(r.start)
			if per == 0 && overlaps || r.start.Sub(earlier.start) < per {
				n++
			}
		}
		most = max(most, n)
	}
	return most
}

func withLimitLog(t *testing.T, workers int, test func(*testing.T, *cluster, *limitLog)) {
	var l limitLog
	withJournals(t, workers, l.run, func(t *testing.T, b *cluster) { test(t, b, &l) })
}

// limited submits a detached task for limitLog, and returns its id.
func (b *cluster) limited(what, limits string, change ...func(*tasks.Submission)) tasks.ID {
	b.t.Helper()
	s := cmd(what, tasks.Any())
	s.Options.Limits = limits
	s.Options.Detached = true
	s.Options.Unmatched = true
	s.Options.WaitWorkers = tasks.DetachedWait
	for _, f := range change {
		f(&s)
	}
	return b.submit(s).Tasks()[0].ID
}

func (b *cluster) wantWait(id tasks.ID, want string) {
	b.t.Helper()
	if r, _ := b.m.Task(id); !r.Wait.Is(tasks.WaitLimit) || r.Waits != want {
		b.t.Errorf("the task waits for %q, want %q", r.Waits, want)
	}
}

// wantLimitsForgotten checks that no name is left in memory or in the journal.
func (b *cluster) wantLimitsForgotten(longestRate time.Duration) {
	b.t.Helper()
	time.Sleep(longestRate + time.Minute)

	b.m.mu.Lock()
	names := b.m.limits.Len()
	b.m.mu.Unlock()

	s := record.Scanner{Reader: b.journal}
	if stored := slices.Collect(s.AllIDs(record.KindLimitStart, tasks.ID{})); names+len(stored) > 0 {
		b.t.Errorf("%d names and %d stored starts are left", names, len(stored))
	}
}

func TestLimitBoundsTasksOfAllJobs(t *testing.T) {
	withLimitLog(t, 3, func(t *testing.T, b *cluster, l *limitLog) {
		var ids []tasks.ID
		for range 6 {
			ids = append(ids, b.limited("api 1m", "api=2"))
		}
		other := b.limited("other 1s", "")

		time.Sleep(10 * time.Second)
		b.wantWait(ids[5], "limit api=2 is reached: 2 running")
		if r, _ := b.m.Task(other); r.State != tasks.StateDone {
			t.Errorf("a job without the limit is %s, want done", r.State)
		}

		began := time.Now()
		b.awaitFinal(ids)
		if got := l.peak("api", 0); got != 2 || time.Since(began) > 3*time.Minute {
			t.Errorf("%d ran at once, for %v in all; want 2, and three rounds", got, time.Since(began))
		}
		b.wantLimitsForgotten(0)
	})
}

func TestEachTaskObeysItsOwnNumbers(t *testing.T) {
	withLimitLog(t, 3, func(t *testing.T, b *cluster, l *limitLog) {
		b.awaitFinal([]tasks.ID{
			b.limited("a 1m", "api=1"),
			b.limited("b 1m", "api=1"),
			b.limited("c 2m", "api=2"), // starts beside a, and then counts against b
		})

		if len(l.of("")) != 3 {
			t.Fatalf("the tasks ran as %v, want each once", l.of(""))
		}

		// The order of the log says nothing about a and c, because they start at the same instant.
		first, blocked, beside := l.of("a")[0], l.of("b")[0], l.of("c")[0]
		if !beside.start.Before(first.end) || blocked.start.Before(first.end) || blocked.start.Before(beside.end) {
			t.Errorf("the tasks ran as %v, want c beside a, and b after both", l.of(""))
		}
	})
}

func TestRateCountsRetriesAndSurvivesRestarts(t *testing.T) {
	withLimitLog(t, 2, func(t *testing.T, b *cluster, l *limitLog) {
		retried := func(s *tasks.Submission) { s.Options.Retry = 2 }
		ids := []tasks.ID{b.limited("long 25m", "mail=2/10m"), b.limited("bad 1s fails", "mail=2/10m", retried), b.limited("good 1s", "mail=2/10m")}

		time.Sleep(time.Minute)
		b.wantWait(ids[2], "limit mail=2/10m is reached until "+calendar.Format(l.of("long")[0].start.Add(10*time.Minute+time.Second)))
		b.restartEvery(3*time.Minute, 30*time.Minute)
		b.awaitFinal(ids)

		// The long task must not count again at each restart.
		runs := l.of("")
		if took := runs[len(runs)-1].start.Sub(runs[0].start); len(runs) != 5 || l.peak("", 10*time.Minute) != 2 || took > 21*time.Minute {
			t.Errorf("the tasks ran as %v; want five starts, two in each ten minutes", runs)
		}
		b.wantLimitsForgotten(10 * time.Minute)
	})
}

func TestRateCountsStartAfterPreparation(t *testing.T) {
	withLimitLog(t, 2, func(t *testing.T, b *cluster, l *limitLog) {
		withSetup := func(s *tasks.Submission) { s.Task.Stdin = &tasks.Content{Inline: []byte("x")} }
		b.awaitFinal([]tasks.ID{b.limited("slow 1m prepares", "api=1/50s", withSetup), b.limited("quick 1s", "api=1/50s")})

		if got := l.peak("", 50*time.Second); got != 1 {
			t.Errorf("%d programs started within the duration: %v", got, l.of(""))
		}
	})
}

func TestLimitOfOneIsQueueByPriorityAndAge(t *testing.T) {
	for _, isBusy := range []bool{false, true} {
		withLimitLog(t, 1, func(t *testing.T, b *cluster, l *limitLog) {
			by := func(owner string, priority int) func(*tasks.Submission) {
				return func(s *tasks.Submission) { s.Options.Owner, s.Options.Priority = owner, priority }
			}

			// If slots are scarce, the scheduler prefers the owner with the fewest.
			if isBusy {
				for range 10 {
					b.limited("other 90s", "", by("ann@a", 0))
				}
			}

			ids := []tasks.ID{b.limited("q1 1m", "q=1", by("ann@a", 1))}
			time.Sleep(time.Second)
			for i, owner := range []string{"ann@a", "ann@a", "bob@b", "ann@a", "bob@b"} {
				ids = append(ids, b.limited(fmt.Sprintf("q%d 1m", i+3), "q=1", by(owner, 0)))
			}
			ids = append(ids, b.limited("q2 1m", "q=1", by("bob@b", 1)))

			b.awaitFinal(ids)
			if got := l.order("q"); got != "q1 q2 q3 q4 q5 q6 q7" || l.peak("q", 0) != 1 {
				t.Errorf("busy %v: the order is %s, with %d at once", isBusy, got, l.peak("q", 0))
			}
		})
	}
}

func TestTaskWithoutWorkerDoesNotBlockItsLimit(t *testing.T) {
	withLimitLog(t, 1, func(t *testing.T, b *cluster, l *limitLog) {
		picky := b.limited("picky 1m", "q=1", func(s *tasks.Submission) { s.Target = tasks.Target{Where: `name == "w2"`, N: 1} })
		b.awaitFinal([]tasks.ID{b.limited("first 1m", "q=1")})

		ids := []tasks.ID{b.limited("second 1m", "q=1"), b.limited("third 1m", "q=1"), picky}
		time.Sleep(time.Second)
		b.add("w2", l.run)
		b.awaitFinal(ids)

		if got := l.order(""); got != "first second picky third" || l.peak("", 0) != 1 {
			t.Errorf("the order is %s, with %d at once", got, l.peak("", 0))
		}
	})
}

func TestSeveralLimitsAreTakenTogether(t *testing.T) {
	withLimitLog(t, 2, func(t *testing.T, b *cluster, l *limitLog) {
		ids := []tasks.ID{b.limited("a 2m", "a=1"), b.limited("ab 1m", "a=1,b=1"), b.limited("b 1m", "b=1")}
		time.Sleep(time.Second)
		b.wantWait(ids[1], "limit a=1 is reached: 1 running")

		b.awaitFinal(ids)
		isOrdered := l.order("") == "a b ab" || l.order("") == "b a ab" // a and b start at the same instant
		if !isOrdered || l.peak("a", 0) != 1 || l.peak("b", 0) != 1 {
			t.Errorf("the tasks ran as %v", l.of(""))
		}
	})
}

func TestChangesReachTasksThatWaitForLimit(t *testing.T) {
	withLimitLog(t, 1, func(t *testing.T, b *cluster, l *limitLog) {
		var ids []tasks.ID
		for _, label := range []string{"first", "held", "cancelled", "plain", "raised"} {
			ids = append(ids, b.limited(label+" 1m", "q=1"))
		}
		change := func(id tasks.ID, c tasks.Change) {
			r, _ := b.m.Task(id)
			if err := mustRun(t, b.m, r.Run).Change(t.Context(), c); err != nil {
				t.Fatal(err)
			}
		}

		hold, release, priority := true, false, 5
		change(ids[1], tasks.Change{Hold: &hold})
		change(ids[4], tasks.Change{Priority: &priority})
		b.m.Cancel(ids[2], tasks.StopCancel)

		time.Sleep(10 * time.Minute)
		change(ids[1], tasks.Change{Hold: &release})
		b.awaitFinal(ids)

		if got := l.order(""); got != "first raised plain held" {
			t.Errorf("the order is %s", got)
		}
		b.wantLimitsForgotten(0)
	})
}

func TestSilentAttemptStopsCountingWhenItsTaskMayMove(t *testing.T) {
	withLimitLog(t, 1, func(t *testing.T, b *cluster, l *limitLog) {
		ids := []tasks.ID{b.limited("moved 5m", "q=1"), b.limited("next 1m", "q=1")}
		time.Sleep(time.Second)
		b.add("w2", l.run)
		b.net.Cut(masterHost, b.workers["w1"].ip)

		b.awaitFinal(ids)
		if runs := l.of(""); l.order("") != "moved moved next" || runs[2].start.Before(runs[1].end) {
			t.Errorf("the tasks ran as %v", runs)
		}
	})
}

func TestHedgedAttemptsCountUntilTheyHaveStopped(t *testing.T) {
	var l limitLog
	slowOnce := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] != "echo" {
			return l.run(ctx, a)
		}

		task := *a.Task
		task.Argv = []string{"hedged 1s"}
		if a.Index == 0 && a.N == 1 {
			task.Argv = []string{"hedged 10m"}
		}
		return l.run(ctx, &execution.Attempt{Task: &task})
	}

	for limits, want := range map[string]int{"api=1": 4, "api=2": 5} {
		l.runs = nil
		withJournals(t, 3, slowOnce, func(t *testing.T, b *cluster) {
			o := durableOptions(true)
			o.Hedge = true
			o.Limits = limits
			batch := openNumbers(t, b.m, o, 4)
			if err := batch.Commit(); err != nil {
				t.Fatal(err)
			}
			b.wait(batch.Run)

			// The slower attempt is still stopping, so one place is taken.
			for range 2 {
				b.limited("after 1s", limits)
			}
			b.wantLimitsForgotten(0)

			parsed, _ := tasks.ParseLimits(limits)
			if got := len(l.of("hedged")); got != want || l.peak("", 0) != parsed[0].N {
				t.Errorf("%s: %d attempts, %d at once; want %d attempts", limits, got, l.peak("", 0), want)
			}
		})
	}
}

// TestLimitsHoldUnderRandomFaults draws jobs with several limits, and kills the master and workers at random times.
func TestLimitsHoldUnderRandomFaults(t *testing.T) {
	limits := []string{"A=1", "B=3", "C=4/20s", "D=2/5s"}

	for seed := range uint64(suite.Size(15, 1000)) {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seed, 0))
			withLimitLog(t, 3, func(t *testing.T, b *cluster, l *limitLog) {
				var ids []tasks.ID
				for range 30 {
					own := slices.DeleteFunc(slices.Clone(limits), func(string) bool { return random.IntN(5) < 3 })
					what := fmt.Sprintf("task,%s %dms %s", strings.Join(own, ","), random.IntN(9000), []string{"", "", "fails"}[random.IntN(3)])

					ids = append(ids, b.limited(what, strings.Join(own, ","), func(s *tasks.Submission) {
						s.Options.Retry = random.IntN(3)
						s.Options.Priority = random.IntN(2)
						s.Options.Slots = 1 + random.IntN(4)/3
						s.Options.Attempts = []int{1, 5, 5}[random.IntN(3)]
						s.Options.Owner = fmt.Sprintf("u%d@h", random.IntN(3))
						if random.IntN(4) == 0 {
							s.Target = tasks.On(fmt.Sprint("w", 1+random.IntN(3)))
						}
					}))

					time.Sleep(time.Duration(random.IntN(2000)) * time.Millisecond)
					switch name := fmt.Sprint("w", 1+random.IntN(3)); random.IntN(12) {
					case 0, 1:
						b.killMaster()
						time.Sleep(time.Duration(random.IntN(3000)) * time.Millisecond)
						b.restartMaster()
					case 2:
						b.stopAndRestart(name, l.run)
					case 3:
						b.m.Cancel(ids[random.IntN(len(ids))], tasks.StopCancel)
					}
				}

				b.awaitFinal(ids)
				for _, text := range limits {
					parsed, _ := tasks.ParseLimits(text)
					if got := l.peak(text, parsed[0].Per); got > parsed[0].N {
						t.Errorf("%s was exceeded with %d: %v", text, got, l.of(text))
					}
				}
				b.wantLimitsForgotten(0)
			})
		})
	}
}

// stopAndRestart ends a worker with its tasks, and starts it again.
func (b *cluster) stopAndRestart(name string, r runner) {
	b.workers[name].stop(b.t)
	b.add(name, r)
}

// BenchmarkJobsBesideLimits measures jobs that are free to run, while others wait under 10,000 full limits. The second kind
// of job also shares a limit with all that wait.
func BenchmarkJobsBesideLimits(b *testing.B) {
	const names = 10_000

	for _, waiting := range []int{0, 100_000} {
		c := newCluster(b, log.New(io.Discard, "", 0))
		c.add("w1", func(context.Context, *execution.Attempt) tasks.Outcome { return succeeded() })

		// The first job under each name uses up its rate.
		submit := func(limits string) *Run {
			return c.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Limits = limits }))
		}
		for i := range names + waiting {
			if r := submit(fmt.Sprintf("all=4,customer%d=1/24h", i%names)); i < names {
				c.wait(r)
			}
		}

		for _, limits := range []string{"", "all=4"} {
			b.Run(fmt.Sprintf("waiting=%d/limits=%s", waiting, limits), func(b *testing.B) {
				b.ReportAllocs()
				for b.Loop() {
					c.wait(submit(limits))
				}
			})
		}
		c.close()
	}
}
