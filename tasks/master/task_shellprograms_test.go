package master

import (
	"context"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
	"github.com/scagent/scagent/tasks/wire"
	running "github.com/scagent/scagent/tasks/worker"
)

func lineWithJQ(target tasks.Target, change ...func(*tasks.Options)) tasks.Submission {
	s := cmd("", target, change...)
	s.Task = tasks.Task{Kind: tasks.Command, Shell: "jq . | sort"}
	s.Task.Notes = taskmeta.Notes{taskmeta.Programs: "jq"}
	return s
}

func withoutJQ(_ context.Context, a *execution.Attempt) tasks.Outcome {
	cause := &tasks.Cause{MissingProgram: "jq"}
	if a.MayDecline {
		return tasks.Outcome{Code: tasks.NotFound, Exit: 127, Fault: tasks.FaultStart, Cause: cause}
	}

	time.Sleep(time.Second)
	return tasks.Outcome{Cause: cause}
}

func TestShellLineWaitsForBusyWorkerWithItsProgram(t *testing.T) {
	inBubble(t, 3, withoutJQ, func(t *testing.T, b *cluster) {
		b.add("w9", succeedAfter(time.Minute))

		s := lineWithJQ(tasks.Any(), func(o *tasks.Options) { o.Attempts = 1 })
		for _, r := range b.followCopies(40, &s).results {
			if r.State != tasks.StateDone || r.Worker != "w9" {
				t.Fatalf("a task is %s on %s, want done on w9", r.State, r.Worker)
			}
		}
	})
}

func TestShellLineUsesAllWorkersIfNoneHasItsProgram(t *testing.T) {
	inBubble(t, 3, withoutJQ, func(t *testing.T, b *cluster) {
		s := lineWithJQ(tasks.Any())
		start := time.Now()

		for _, r := range b.followCopies(60, &s).results {
			if r.State != tasks.StateDone {
				t.Fatalf("a task is %s on %s, want done", r.State, r.Worker)
			}
		}
		if took := time.Since(start); took > 12*time.Second {
			t.Errorf("60 tasks of a second took %v on 6 slots", took)
		}
	})
}

func TestShellLineStaysOnWorkerWithItsProgramAfterExit127(t *testing.T) {
	inBubble(t, 1, withoutJQ, func(t *testing.T, b *cluster) {
		b.add("w9", exitWith(127))

		s := lineWithJQ(tasks.Any())
		for _, r := range b.followCopies(40, &s).results {
			if r.Worker != "w9" {
				t.Fatalf("a task is %s on %s, want it on w9", r.State, r.Worker)
			}
		}
	})
}

func TestOnlyWorkerRunsShellLineInFirstAttempt(t *testing.T) {
	inBubble(t, 1, withoutJQ, func(t *testing.T, b *cluster) {
		if r := b.wait(b.submit(lineWithJQ(tasks.Any())))[0]; r.State != tasks.StateDone || r.Attempt != 1 {
			t.Errorf("the task is %s in attempt %d, want done in attempt 1", r.State, r.Attempt)
		}
	})
}

func TestResultWithoutItsProgramIsNotKeptForReuse(t *testing.T) {
	withJournals(t, 1, withoutJQ, func(t *testing.T, b *cluster) {

		for range 2 {
			r := b.wait(b.submit(lineWithJQ(tasks.Any(), reusing)))[0]
			if why := r.Cause.OrZero().NotReusable; r.Reused || why != r.Worker+" lacks jq" {
				t.Errorf("reused: %t, not reusable: %q; want a run that lacks jq", r.Reused, why)
			}
		}
	})
}

func TestExpectedProgramsDoNotSeparateTaskFromItsCheckpoint(t *testing.T) {
	task := lineWithJQ(tasks.Any()).Task
	with := workDigest(wire.AppendTask(nil, &task))

	task.Notes = nil
	if without := workDigest(wire.AppendTask(nil, &task)); with != without {
		t.Errorf("the digest is %s with expected programs, and %s without", with, without)
	}
}

func TestMoveToSubmitterForMissingProgramIsExplained(t *testing.T) {
	lacksJQ := func(context.Context, *execution.Attempt) tasks.Outcome {
		cause := &tasks.Cause{Code: tasks.CauseNoProgram, Program: "jq", MissingProgram: "jq"}
		return tasks.Outcome{Code: tasks.NotFound, Exit: 127, Fault: tasks.FaultStart, Cause: cause}
	}

	for submitter, want := range map[string][]string{
		"w9": {"trying this host, because jq is missing on w1; hint: to use that worker, install the program there"},
		"w8": nil, // the task moves, but not to its submitter
	} {
		inBubble(t, 1, lacksJQ, func(t *testing.T, b *cluster) {
			b.add("w9", succeedAfter(time.Second), func(c *running.Config) { c.Slots = 1 })

			_, f, err := b.m.SubmitFollowed(t.Context(), lineWithJQ(tasks.Any(), func(o *tasks.Options) { o.From = nodeID(submitter) }))
			if err != nil {
				t.Fatal(err)
			}
			defer f.Close()
			f.Notify()

			var notices []string
			for e, err := f.Next(t.Context()); err == nil; e, err = f.Next(t.Context()) {
				if e.Type == EventNotice {
					notices = append(notices, e.Text)
				}
			}
			if !slices.Equal(notices, want) {
				t.Errorf("submitted from %s, the notices are %q, want %q", submitter, notices, want)
			}
		})
	}
}
