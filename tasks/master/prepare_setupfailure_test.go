package master

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	running "github.com/scagent/scagent/tasks/worker"
)

const (
	brokenOutput = "resolving\nno such package\n"
	brokenText   = "setup failed with exit 1: no such package"
)

// brokenSetup is a runner whose setup fails after 100 ms. As on a real worker, only one of the attempts that share
// the setup has its output: the one that reports last.
type brokenSetup struct {
	attempts atomic.Int32
	waiting  atomic.Int32
}

func (s *brokenSetup) run(_ context.Context, a *execution.Attempt) tasks.Outcome {
	s.attempts.Add(1)
	builds := s.waiting.Add(1) == 1
	defer s.waiting.Add(-1)

	a.Preparing("sets up")
	time.Sleep(100 * time.Millisecond)
	if builds {
		time.Sleep(10 * time.Millisecond)
		io.WriteString(a.Stderr, brokenOutput)
	}
	return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: brokenText}
}

func countDone(rs []*tasks.Result) (n int) {
	for _, r := range rs {
		if r.State == tasks.StateDone {
			n++
		}
	}
	return n
}

func TestTasksLeaveWorkerWhoseSetupFailed(t *testing.T) {
	for name, change := range map[string]func(*tasks.Options){
		"in memory":    func(*tasks.Options) {},
		"at most once": func(o *tasks.Options) { o.Attempts = 1 },
		"durable":      func(o *tasks.Options) { o.Durable = true },
	} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
				var broken brokenSetup
				b.addWithSetups("w1", broken.run)
				b.addWithSetups("w2", prepareAndRun(0, time.Second))

				// The second run tries the worker again.
				for run := 1; run <= 2; run++ {
					got := b.followSetups(20, "make", change)

					if done, tried := countDone(got.results), int(broken.attempts.Load()); done != 20 || tried != 2*run {
						t.Errorf("%d tasks are done after %d attempts on w1; want 20, and one for each slot and run", done, tried)
					}
					want := []string{"setup on w1: resolving", "setup on w1: no such package", "w1 won't get any more tasks of this job: setup failed with exit 1"}
					if !slices.Equal(got.notices, want) || got.output != "" {
						t.Errorf("the follower got %q and the output %q, want only %q", got.notices, got.output, want)
					}
				}
			})
		})
	}
}

func TestRunEndsIfAllSetupsFail(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var one, two brokenSetup
		b.addWithSetups("w1", one.run)
		b.addWithSetups("w2", two.run)
		b.add("w3", nil) // it does not match

		start := time.Now()
		got := b.followSetups(5000, "make")

		if took, tried := time.Since(start), one.attempts.Load()+two.attempts.Load(); took > time.Second || tried != 4 {
			t.Errorf("the run took %v and %d attempts, want less than 1s and one for each slot", took, tried)
		}
		logs := 0
		for _, r := range got.results {
			if r.Code != tasks.SetupFailed || r.Text != brokenText+" (on w1, w2; no other worker is left)" {
				t.Fatalf("a task ended with %v, %q", r.Code, r.Text)
			}
			if string(r.Stderr) == brokenOutput {
				logs++
			}
		}
		if logs != 1 {
			t.Errorf("%d results have the output of the setup, want 1", logs)
		}

		// Either worker may fail first.
		said := strings.NewReplacer("w1", "W", "w2", "W").Replace(strings.Join(got.notices, "\n") + "\n")
		want := "setup on W: resolving\nsetup on W: no such package\n" // the results name both workers
		if said != want || got.output != "" {
			t.Errorf("the follower got %q and the output %q, want only %q", got.notices, got.output, want)
		}
	})
}

func TestDifferentOutputsOfFailedSetupsAreAllShown(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		for _, name := range []string{"w1", "w2"} {
			b.addWithSetups(name, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
				a.Preparing("sets up")
				fmt.Fprintf(a.Stderr, "resolving\n%s is broken\n", name)
				return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: "setup failed"}
			})
		}

		if got := b.followSetups(10, "make"); strings.Count(fmt.Sprint(got.notices, got.output), "resolving") != 2 {
			t.Errorf("the follower got %q and the output %q, want the output of each worker once", got.notices, got.output)
		}
	})
}

func TestFailedSetupIsBlamedOnlyOnWorkersWithThatError(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		for name, text := range map[string]string{"w1": "exit 1", "w2": "exit 1", "w3": "exit 127"} {
			b.addWithSetups(name, func(context.Context, *execution.Attempt) tasks.Outcome {
				return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: text}
			})
		}

		want := []string{
			"exit 1 (on w1, w2; with another error on w3; no other worker is left)",
			"exit 127 (on w3; with another error on w1, w2; no other worker is left)",
		}
		for _, r := range b.followSetups(12, "make").results {
			if !slices.Contains(want, r.Text) {
				t.Errorf("a task ended with %q, want one of %q", r.Text, want)
			}
		}
	})
}

func TestDetachedBatchEndsIfAllSetupsFail(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		var broken brokenSetup
		b.addWithSetups("w1", broken.run)
		s := withSetup("make", tasks.Any(), func(o *tasks.Options) {
			o.Durable = true
			o.Detached = true
		})

		batch, err := b.m.OpenBatch(s.Target, s.Options, 500)
		if err != nil {
			t.Fatal(err)
		}
		for range 1500 {
			if _, err := batch.Add(t.Context(), &s.Task); err != nil {
				t.Fatal(err)
			}
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}

		rs := b.wait(batch.Run)
		otherEnd := slices.ContainsFunc(rs, func(r tasks.Result) bool { return r.Code != tasks.SetupFailed })
		if len(rs) != 1500 || otherEnd || broken.attempts.Load() != 2 {
			t.Errorf("%d tasks ended after %d attempts; want 1500 with a failed setup after 2", len(rs), broken.attempts.Load())
		}
	})
}

func TestSingleTaskTriesEachWorkersSetupOnce(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		var one, two brokenSetup
		b.addWithSetups("w1", one.run)
		b.addWithSetups("w2", two.run)

		r := b.wait(b.submit(withSetup("make", tasks.Any())))[0]

		if r.Code != tasks.SetupFailed || !strings.Contains(r.Text, "w1, w2") || string(r.Stderr) != brokenOutput || r.Attempt != 2 {
			t.Errorf("the task ended with %v, %q, %q in attempt %d", r.Code, r.Text, r.Stderr, r.Attempt)
		}
	})
}

func TestCancelledTaskDoesNotFailWithItsWorkersSetup(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		var broken brokenSetup
		b.addWithSetups("w1", broken.run)
		id := b.submit(withSetup("make", tasks.Any(), func(o *tasks.Options) { o.Durable = true })).Tasks()[0].ID

		// The setup fails while the master is away, so the failure arrives after the cancellation.
		time.Sleep(50 * time.Millisecond)
		b.killMaster()
		time.Sleep(time.Second)
		b.makeMaster()
		b.cancel(id, tasks.StopCancel)
		b.linkMaster()

		if r := b.awaitFinal([]tasks.ID{id})[0]; r.State != tasks.StateCancelled {
			t.Errorf("the task is %s (%s), want cancelled", r.State, r.Text)
		}
	})
}

func TestEachHostReportsItsOwnSetupFailure(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var broken brokenSetup
		b.addWithSetups("w1", broken.run)
		b.addWithSetups("w2", prepareAndRun(0, time.Second))

		rs := b.wait(b.submit(withSetup("make", tasks.All())))

		if r := rs[0]; r.Code != tasks.SetupFailed || r.Text != brokenText || string(r.Stderr) != brokenOutput || r.Attempt != 1 {
			t.Errorf("the task of w1 ended with %v, %q, %q in attempt %d", r.Code, r.Text, r.Stderr, r.Attempt)
		}
		if rs[1].State != tasks.StateDone {
			t.Errorf("the task of w2 is %s, want done", rs[1].State)
		}
	})
}

func TestRunWaitsAWhileForItsOnlyGoodWorker(t *testing.T) {
	for name, c := range map[string]struct {
		returns bool
		want    bool // all tasks are done
	}{"it returns": {true, true}, "it is gone": {false, false}} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
				var broken brokenSetup
				b.addWithSetups("w1", broken.run)
				b.addWithSetups("w2", prepareAndRun(0, time.Second))
				info := b.workers["w2"].info()
				info.Setups = true

				time.AfterFunc(3500*time.Millisecond, func() { b.m.Depart(info.ID) })
				if c.returns {
					time.AfterFunc(30*time.Second, func() { b.m.Update(info) })
				}

				if done := countDone(b.followSetups(20, "make").results); (done == 20) != c.want {
					t.Errorf("%d of 20 tasks are done", done)
				}
			})
		})
	}
}

func TestOutputDuringPreparationReachesFollowers(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		texts := map[string]string{"short": "", "beyond the window": strings.Repeat("x", 300<<10)}
		b.addWithSetups("w1", func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			a.Preparing("sets up")
			io.WriteString(a.Stderr, "a")
			time.Sleep(time.Millisecond)
			io.WriteString(a.Stderr, texts[a.Task.Setup.Line])
			a.Preparing("")
			io.WriteString(a.Stdout, "b")
			return succeeded()
		})

		for line, text := range texts {
			if got := b.followSetups(1, line).output; got != "a"+text+"b" {
				t.Errorf("the follower got %d bytes, %.10q; want %d", len(got), got, len(text)+2)
			}
		}
	})
}

func TestWorkerWithoutRepositoryGetsNoMoreTasks(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var tried atomic.Int32
		addGit := func(name string, reachable string) {
			clone := runner(func(_ context.Context, a *execution.Attempt) tasks.Outcome {
				time.Sleep(10 * time.Millisecond)
				if strings.HasSuffix(a.Task.URL, reachable) {
					return succeeded()
				}
				tried.Add(1)
				return tasks.Outcome{Code: tasks.BadInput, Fault: tasks.FaultStart, Text: "there is no such repository"}
			})
			info := b.add(name, nil, func(c *running.Config) { c.Runners[tasks.Git] = clone }).info()
			info.Kinds = []tasks.Kind{tasks.Git}
			b.m.Update(info)
		}
		addGit("w1", "/a")
		addGit("w2", "/b")
		from := func(name string) *tasks.Submission {
			s := cmd("work", tasks.Any())
			s.Task.Kind = tasks.Git
			s.Task.URL = "https://example.org/" + name
			return &s
		}

		if done := countDone(b.followCopies(50, from("b")).results); done != 50 || tried.Swap(0) != 2 {
			t.Errorf("%d of 50 tasks are done; want all, and 2 attempts on w1", done)
		}

		last := b.followCopies(50, from("c")).results[49]
		if !strings.Contains(last.Text, "no such repository (on w1, w2;") || tried.Load() != 4 {
			t.Errorf("the last task ended with %q after %d attempts; want both hosts, and 4", last.Text, tried.Load())
		}

		// A batch goes on with other repositories.
		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 0)
		if err != nil {
			t.Fatal(err)
		}
		for _, name := range []string{"c", "a", "c", "b"} {
			if _, err := batch.Add(t.Context(), &from(name).Task); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)
		}
		batch.Seal()
		if rs := b.wait(batch.Run); rs[1].State != tasks.StateDone || rs[3].State != tasks.StateDone {
			t.Errorf("the tasks of reachable repositories ended with %q and %q", rs[1].Text, rs[3].Text)
		}
	})
}

// exitWith returns a runner whose tasks end with a status after 5 ms.
func exitWith(status int) runner {
	return slowly(&faulty{outcome: tasks.Outcome{Code: tasks.Exit, Exit: status}}, 5*time.Millisecond)
}

func TestWorkerThatLacksProgramGetsNoMoreTasks(t *testing.T) {
	for retry, want := range []int{96, 100} {
		inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
			b.add("w1", exitWith(127))
			b.add("w2", exitWith(126))
			b.add("w3", succeedAfter(time.Second))

			if done, _ := b.runBatch(100, "wrap.sh", func(o *tasks.Options) { o.Retry = retry }); done != want {
				t.Errorf("with %d retries, %d tasks are done; want %d", retry, done, want)
			}
		})
	}
}

func TestBatchEndsIfAllWorkersLackProgram(t *testing.T) {
	inBubble(t, 3, exitWith(127), func(t *testing.T, b *cluster) {
		s := cmd("wrap.sh", tasks.Any())
		for _, r := range b.followCopies(100, &s).results {
			if r.Exit != 127 || r.Attempt == 0 {
				t.Fatalf("a task ended with %v, exit %d in attempt %d; want that it ran", r.Code, r.Exit, r.Attempt)
			}
		}
	})
}

func TestWorkerWithSuccessKeepsItsTasksAfterExit127(t *testing.T) {
	run := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Index == 0 || a.Index == 10 { // before and after the first success on their workers
			time.Sleep(time.Millisecond) // by then the worker has a second task, which succeeds
			return tasks.Outcome{Code: tasks.Exit, Exit: 127}
		}
		time.Sleep(time.Second)
		return succeeded()
	}
	inBubble(t, 2, run, func(t *testing.T, b *cluster) {
		start := time.Now()
		if done, _ := b.runBatch(102, "sh"); done != 100 || time.Since(start) > 27*time.Second {
			t.Errorf("%d tasks are done after %v; want 100 on all 4 slots", done, time.Since(start))
		}
	})
}

func TestFailedSetupKeepsItsMissedPaths(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", func(context.Context, *execution.Attempt) tasks.Outcome {
			return tasks.Outcome{Code: tasks.SetupFailed, Fault: tasks.FaultStart, Text: brokenText, Cause: &tasks.Cause{MissedPaths: "report"}}
		})

		got := b.followSetups(1, "make", func(*tasks.Options) {})
		if cause := got.results[0].Cause.OrZero(); cause.MissedPaths != "report" {
			t.Errorf("the cause is %+v, want the report of the setup", cause)
		}
	})
}
