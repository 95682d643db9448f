package master

import (
	"context"
	"errors"
	"io"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// retryWith submits the next round of a job with another command.
func (b *cluster) retryWith(id tasks.ID, command string) *Run {
	b.t.Helper()
	s, err := b.m.Repeat(id)
	if err != nil {
		b.t.Fatalf("Repeat(%s) = %v", id, err)
	}
	s.Task.Argv = []string{command}
	return b.submit(s)
}

// jobOf returns the job that an id stands for.
func (b *cluster) jobOf(id tasks.ID) *Job {
	b.t.Helper()
	r, _, err := b.m.runOf(id)
	if err != nil {
		b.t.Fatalf("the run of %s: %v", id, err)
	}
	j, err := r.Job(id)
	if j == nil {
		b.t.Fatalf("Job(%s) = nil, %v; want a job", id, err)
	}
	return j
}

// wantCounts checks the counts of a job.
func (b *cluster) wantCounts(id tasks.ID, want Counts) {
	b.t.Helper()
	if s, err := b.jobOf(id).Summary(); err != nil || s.Counts != want {
		b.t.Errorf("the job has the counts %+v, %v; want %+v", s.Counts, err, want)
	}
}

func TestJobKeepsItsRoundsThroughRestart(t *testing.T) {
	withJournals(t, 3, byName, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("fail", tasks.All()))
		failed := b.wait(first)
		b.wait(b.retryWith(failed[1].ID, "good"))
		b.wantCounts(first.ID(), Counts{Done: 1, Failed: 2})

		b.killMaster()
		b.restartMaster()
		b.wantCounts(first.ID(), Counts{Done: 1, Failed: 2})

		if round := b.wait(b.retryWith(first.ID(), "good")); len(round) != 2 {
			t.Errorf("the second round has %d tasks, want the 2 that still failed", len(round))
		}
		b.wantCounts(first.ID(), Counts{Done: 3})

		for i, r := range slices.Collect(b.jobOf(first.ID()).Each()) {
			if r.ID != failed[i].ID || r.Index != i || r.Worker != failed[i].Worker || r.Retry.IsZero() {
				t.Errorf("task %d of the job is %s, index %d, on %s; want the first id, on %s, from a retry", i, r.ID, r.Index, r.Worker, failed[i].Worker)
			}
		}
	})
}

func TestSecondOfTwoEqualRetriesIsRejected(t *testing.T) {
	withJournals(t, 1, byName, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("fail", tasks.Any()))
		b.wait(first)
		s, err := b.m.Repeat(first.ID())
		if err != nil {
			t.Fatal(err)
		}

		b.submit(s)
		if _, err := b.m.Submit(t.Context(), s); !errors.Is(err, ErrNothingToRepeat) {
			t.Errorf("the same retry once more = %v, want ErrNothingToRepeat", err)
		}
	})
}

func TestRetentionRemovesJobAsAWhole(t *testing.T) {
	t.Parallel()
	withJournals(t, 1, byName, func(t *testing.T, b *cluster) {
		expireAfter := func(d time.Duration) {
			time.Sleep(d)
			b.m.SetRetain(time.Hour, 1000, 1<<30)
			synctest.Wait()
		}
		first := b.submit(cmd("fail", tasks.Any()))
		b.wait(first)
		expireAfter(50 * time.Minute)

		open := b.retryWith(first.ID(), "wait")
		expireAfter(2 * time.Hour)
		b.wantCounts(first.ID(), Counts{Running: 1})

		open.Cancel(tasks.StopCancel)
		b.wait(open)
		last := b.retryWith(first.ID(), "good")
		b.wait(last)
		expireAfter(50 * time.Minute)
		b.wantCounts(first.ID(), Counts{Done: 1})

		expireAfter(20 * time.Minute)
		for _, r := range []*Run{first, open, last} {
			if _, err := b.m.Run(r.ID()); !errors.Is(err, tasks.ErrUnknown) {
				t.Errorf("Run(%s) after the age of its job = %v, want ErrUnknown", r.ID(), err)
			}
		}
	})
}

func TestJobFollowerContinuesWithRoundThatStartsMeanwhile(t *testing.T) {
	failsOnFirst := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Task.Argv[0] == "mixed" && a.Index == 0 {
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		time.Sleep(time.Minute)
		return succeeded()
	}
	withJournals(t, 2, failsOnFirst, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("mixed", tasks.All()))
		f, err := b.jobOf(first.ID()).Follow(FollowOptions{Muted: true})
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()

		var states []tasks.State
		for {
			e, err := f.Next(t.Context())
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			if e.Type != EventResult || e.Index != 0 {
				continue
			}
			states = append(states, e.Result.State)
			if e.Result.State == tasks.StateFailed {
				b.retryWith(first.ID(), "good")
			}
		}

		if want := []tasks.State{tasks.StateFailed, tasks.StateDone}; !slices.Equal(states, want) {
			t.Errorf("the first task has the results %v, want %v", states, want)
		}
	})
}

func TestRetryOfJobCancelledBeforeItsWorkersWereSelected(t *testing.T) {
	withJournals(t, 3, byName, func(t *testing.T, b *cluster) {
		test := b.submit(cmd("fail", tasks.Any()))
		deploy := b.submit(cmd("good", tasks.All(), func(o *tasks.Options) { o.Start = &tasks.Start{After: []tasks.ID{test.ID()}} }))
		b.wait(deploy)

		s, _ := b.m.Repeat(deploy.ID())
		if _, err := b.m.Submit(t.Context(), s); !errors.Is(err, ErrBlocked) {
			t.Errorf("a retry while the job before it has failed = %v, want ErrBlocked", err)
		}

		b.retryWith(test.ID(), "good")
		b.wait(b.retryWith(deploy.ID(), "fail"))
		b.wantCounts(deploy.ID(), Counts{Failed: 3})
		b.wait(b.retryWith(deploy.ID(), "good"))
		b.wantCounts(deploy.ID(), Counts{Done: 3})
	})
}
