package master

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/test/harness/suite"
)

// runBatch runs n tasks of a program as a batch. It returns how many were done, and the notices that the
// follower got.
func (b *cluster) runBatch(n int, program string, change ...func(*tasks.Options)) (done int, notices []string) {
	b.t.Helper()
	opt := tasks.DefaultOptions()
	for _, f := range change {
		f(&opt)
	}
	batch, f, err := b.m.OpenBatchFollowed(tasks.Any(), opt, n)
	if err != nil {
		b.t.Fatal(err)
	}
	defer f.Close()
	f.Notify()
	for i := range n {
		if _, err := batch.Add(b.t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{program, fmt.Sprint(i)}}); err != nil {
			b.t.Fatal(err)
		}
	}
	batch.Seal()
	for {
		e, err := f.Next(b.t.Context())
		switch {
		case err != nil:
			return done, notices
		case e.Type == EventNotice:
			notices = append(notices, e.Text)
		case e.Type == EventResult && e.Result.State == tasks.StateDone:
			done++
		}
	}
}

// slowly delays the failures of f.
func slowly(f *faulty, d time.Duration) runner {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		time.Sleep(d)
		return f.run(ctx, a)
	}
}

// The worker is limited even if tasks take long on the other workers, and none has ended there yet.
func TestBreakerLimitsFailingWorker(t *testing.T) {
	t.Parallel()
	for _, long := range []time.Duration{20 * time.Millisecond, time.Duration(suite.Size(10, 60)) * time.Second} {
		t.Run(long.String(), func(t *testing.T) {
			inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
				bad := &faulty{outcome: tasks.Outcome{Code: tasks.Exit, Exit: 3}}
				b.add("w1", slowly(bad, 5*time.Millisecond))
				b.add("w2", succeedAfter(long))
				b.add("w3", succeedAfter(long))
				done, notices := b.runBatch(400, "encode")
				if failed := 400 - done; failed != bad.total() || failed > 40 {
					t.Errorf("%d tasks failed, %d on w1; want at most 40", failed, bad.total())
				}
				if len(notices) != 1 || !strings.HasPrefix(notices[0], "w1: ") || !strings.HasSuffix(notices[0], ` tasks failed ("encode": exit 3), so it now gets one at a time`) {
					t.Errorf("the follower was told %q; want one line about w1", notices)
				}
			})
		})
	}
}

func TestLostInputDoesNotLimitTheWorkerThatMissesIt(t *testing.T) {
	for _, cause := range []tasks.CauseCode{tasks.CauseTempLost, tasks.CauseTempUnreachable} {
		inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
			missing := &faulty{outcome: tasks.Outcome{Code: tasks.BadInput, Fault: tasks.FaultStart, Cause: &tasks.Cause{Code: cause}}}
			b.add("w1", slowly(missing, 5*time.Millisecond))
			b.add("w2", succeedAfter(20*time.Millisecond))

			if _, notices := b.runBatch(200, "encode"); len(notices) > 0 {
				t.Errorf("after %s, the follower was told %q", cause, notices)
			}
		})
	}
}

func TestTaskMovesToLimitedWorkerIfNoOtherCanStartIt(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var mended atomic.Bool
		b.add("w1", func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(5 * time.Millisecond)
			if mended.Load() {
				return tasks.Outcome{}
			}
			return tasks.Outcome{Code: tasks.Exit, Exit: 3}
		})
		b.add("w2", func(context.Context, *execution.Attempt) tasks.Outcome {
			time.Sleep(20 * time.Millisecond)
			if mended.Load() {
				return tasks.Outcome{Code: tasks.Internal, Fault: tasks.FaultStart, Text: "the disk is full"}
			}
			return tasks.Outcome{}
		})
		if _, notices := b.runBatch(400, "encode"); len(notices) != 1 {
			t.Fatalf("the follower was told %q; want that one worker is limited", notices)
		}
		mended.Store(true)
		if done, _ := b.runBatch(1, "encode"); done != 1 {
			t.Error("the task failed, want it done on w1, which is limited")
		}
	})
}

// The program itself is at fault.
func TestBreakerIgnoresProgramThatFailsEverywhere(t *testing.T) {
	bad := &faulty{outcome: tasks.Outcome{Code: tasks.Exit, Exit: 3}}
	inBubble(t, 3, slowly(bad, 100*time.Millisecond), func(t *testing.T, b *cluster) {
		start := time.Now()
		done, notices := b.runBatch(600, "broken")
		if took := time.Since(start); done != 0 || len(notices) != 0 || took > 11*time.Second {
			t.Errorf("%d of 600 were done after %v, with the notices %q; want none after 10s, and no notice", done, took, notices)
		}
	})
}

// The worker also gets all tasks of the program again once it works.
func TestBreakerLeavesOtherProgramsAlone(t *testing.T) {
	t.Parallel()
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var broken atomic.Bool
		broken.Store(true)
		var encoded, others atomic.Int32 // tasks that w1 has done
		b.add("w1", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(10 * time.Millisecond)
			if a.Task.Argv[0] == "encode" && broken.Load() {
				return tasks.Outcome{Code: tasks.Exit, Exit: 3}
			}
			if a.Task.Argv[0] == "encode" {
				encoded.Add(1)
			} else {
				others.Add(1)
			}
			return succeeded()
		})
		b.add("w2", succeedAfter(10*time.Millisecond))
		b.runBatch(200, "encode")
		b.runBatch(200, "other")
		if others.Load() < 80 {
			t.Errorf("w1, which fails another program, got %d of 200 tasks, want about half", others.Load())
		}
		broken.Store(false)
		time.Sleep(5 * time.Minute) // longer than any pause
		if done, _ := b.runBatch(200, "encode"); done != 200 || encoded.Load() < 60 {
			t.Errorf("w1, which works again, got %d of 200 tasks, of which %d were done; want about half", encoded.Load(), done)
		}
	})
}

func TestProgramOf(t *testing.T) {
	for want, task := range map[string]tasks.Task{
		"encode":           {Kind: tasks.Command, Argv: []string{"encode", "-q", "1"}},
		"python3 train.py": {Kind: tasks.Command, Argv: []string{"python3", "-u", "train.py", "7"}},
		"sleep":            {Kind: tasks.Command, Argv: []string{"/bin/sh", "-e", "-c", "sleep 1; true", "7"}},
		"/bin/sh":          {Kind: tasks.Command, Argv: []string{"/bin/sh"}},
		"gzip":             {Kind: tasks.Command, Shell: "LC_ALL=C gzip -k a b"},
		"":                 {Kind: tasks.Command, Shell: "A=1"},
		"resize":           {Kind: tasks.Function, Name: "resize"},
		"x.sh":             {Kind: tasks.File, Name: "x.sh"},
		"u/r":              {Kind: tasks.Git, URL: "u/r"},
		"(a) => {":         {Kind: tasks.JS, Source: " (a) => {\n return a }"},
	} {
		if got := programOf(&task); got != want {
			t.Errorf("programOf(%+v) = %q, want %q", task, got, want)
		}
	}
}
