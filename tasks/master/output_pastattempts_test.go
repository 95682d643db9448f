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
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// outputOfAttempt returns the stored output of an attempt, and how many bytes were cut.
func (b *cluster) outputOfAttempt(id tasks.ID, n uint32) (text string, cut int64) {
	b.t.Helper()
	events, err := b.m.AttemptOutput(id, n)
	if err != nil {
		b.t.Fatalf("AttemptOutput(%d): %v", n, err)
	}

	for _, e := range events {
		text += string(e.Output)
		cut += e.Cut
	}
	return text, cut
}

// failsFirst prints the number of its attempt on both streams. The first attempt fails, and others take a minute.
func failsFirst(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	fmt.Fprintf(a.Stderr, "err %d\n", a.N)
	time.Sleep(time.Second)
	fmt.Fprintf(a.Stdout, "out %d\n", a.N)
	if a.N == 1 {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}

	select {
	case <-time.After(time.Minute):
		return succeeded()
	case <-ctx.Done():
		return stopped(ctx)
	}
}

func withRetry(o *tasks.Options) { o.Retry = 1 }

func TestOutputOfEachAttemptSurvivesRestarts(t *testing.T) {
	withJournals(t, 2, failsFirst, func(t *testing.T, b *cluster) {
		id := b.submit(cmd("x", tasks.Any(), withRetry)).Tasks()[0].ID
		check := func(when string, attempts uint32) {
			t.Helper()
			for n := uint32(1); n <= attempts; n++ {
				if got, _ := b.outputOfAttempt(id, n); got != fmt.Sprintf("err %d\nout %d\n", n, n) {
					t.Errorf("%s: attempt %d has the output %q", when, n, got)
				}
			}
			if _, err := b.m.AttemptOutput(id, attempts+1); !errors.Is(err, ErrNoAttempt) {
				t.Errorf("%s: AttemptOutput(%d) = %v, want ErrNoAttempt", when, attempts+1, err)
			}

			res, _ := b.m.Task(id)
			for _, p := range res.Past {
				if p.OutputBytes != 12 {
					t.Errorf("%s: attempt %d is listed with %d bytes of output, want 12", when, p.N, p.OutputBytes)
				}
			}
		}

		time.Sleep(10 * time.Second)
		check("while the second runs", 2)

		b.killMaster()
		b.restartMaster()
		time.Sleep(10 * time.Second)
		check("after a restart", 2)

		second, _ := b.m.Task(id)
		b.kill(second.Worker)
		b.awaitFinal([]tasks.ID{id})
		check("ended after a loss", 3)

		b.killMaster()
		b.restartMaster()
		check("ended, after a restart", 3)
	})
}

func TestOlderPastOutputsAreShortened(t *testing.T) {
	const size = 900 << 10
	r := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		fmt.Fprintf(a.Stdout, "begin%send %d", strings.Repeat(".", size-10), a.N)
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}

	inBubble(t, 1, r, func(t *testing.T, b *cluster) {
		res := b.wait(b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry = 4 })))[0]
		for i, want := range []int{32 << 10, 32 << 10, size, size, size} {
			text, cut := b.outputOfAttempt(res.ID, uint32(i+1))
			hasEnds := strings.HasPrefix(text, "begin") && strings.HasSuffix(text, fmt.Sprint("end ", i+1))
			if len(text) != want || cut != int64(size-want) || !hasEnds {
				t.Errorf("attempt %d has %d bytes and lacks %d; want %d with both ends", i+1, len(text), cut, want)
			}
		}
	})
}

func TestOnlyListedAttemptsKeepOutput(t *testing.T) {
	r := func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		io.WriteString(a.Stdout, "x")
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}

	inBubble(t, 1, r, func(t *testing.T, b *cluster) {
		s := cmd("x", tasks.Any())
		s.Options.Retry = tasks.MaxPast + 1
		s.Options.RetryWait = 0

		res := b.wait(b.submit(s))[0]
		if _, err := b.m.AttemptOutput(res.ID, 1); !errors.Is(err, ErrNoAttempt) {
			t.Errorf("AttemptOutput(1) = %v, want ErrNoAttempt", err)
		}
		if text, _ := b.outputOfAttempt(res.ID, 2); text != "x" {
			t.Errorf("attempt 2 has the output %q, want x", text)
		}
	})
}

func TestPastOutputsGoWithTheirRun(t *testing.T) {
	withJournals(t, 2, failsFirst, func(t *testing.T, b *cluster) {
		isStored := func(id tasks.ID) bool {
			b.m.syncJournal()
			_, err := b.m.cfg.Journal.Get(record.KindPastOutputs, id)
			return err == nil
		}

		id := b.wait(b.submit(cmd("x", tasks.Any(), withRetry)))[0].ID
		leftByOlderRelease := taskid.Plus(id, 1000)
		b.m.write(journal.Record{Kind: record.KindPastOutputs, ID: leftByOlderRelease, Value: record.Encode(pastOutputs{{N: 1}})})
		b.m.syncJournal()

		b.killMaster()
		b.restartMaster()
		if !isStored(id) || isStored(leftByOlderRelease) {
			t.Errorf("after a restart, the output of the task is stored: %v, and that of no task: %v", isStored(id), isStored(leftByOlderRelease))
		}

		time.Sleep(time.Minute)
		b.m.SetRetain(time.Second, 10, 1<<20)
		if isStored(id) {
			t.Error("the output is still stored after the removal of its run")
		}
	})
}
