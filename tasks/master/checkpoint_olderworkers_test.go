package master

import (
	"context"
	"fmt"
	"io"
	"strings"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/release"
	running "github.com/scagent/scagent/tasks/worker"
)

// resumingCluster runs a test on workers of some releases. The first attempt of a task fails and leaves a copy with the
// file "1". The second makes the file that its command names.
func resumingCluster(t *testing.T, releases []release.Number, test func(*testing.T, *cluster)) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		program := func(_ context.Context, a *tasks.Attempt) tasks.Outcome {
			if len(a.Task.Checkpoint.From) == 0 {
				b.plantCopy(a.ID)
				return tasks.Outcome{Code: tasks.Exit, Exit: 1}
			}

			if a.Task.Checkpoint.From[0].Results.Work == a.Task.Checkpoint.Work {
				fmt.Fprint(a.Stdout, "same work")
			}
			return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: a.Task.Line(), Mode: 0o644}}}
		}

		for i, number := range releases {
			info := b.add(fmt.Sprint("w", i+1), program, func(c *running.Config) { c.Checkpoints = namedCopies{} }).info()
			info.Release = uint8(number)
			b.m.Update(info)
		}
		test(t, b)
	})
}

func (b *cluster) plantCopy(id tasks.ID) {
	b.m.mu.Lock()
	defer b.m.mu.Unlock()

	hash := strings.Repeat("a", 64)
	results := &tasks.CheckpointResults{
		Work:       "before a correction",
		Layers:     []tasks.Content{{Blob: hash}},
		LayerFiles: []tasks.FileNames{{Names: []string{"1"}}},
	}
	b.m.checkpoints.of(b.m.tasks[id]).Copies = []record.CheckpointCopy{{Blob: hash, Results: results}}
}

func (b *cluster) resume(makes string, retries int) tasks.Result {
	s := cmd(makes, tasks.Any(), func(o *tasks.Options) { o.Retry = retries })
	s.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}}
	s.Task.Outputs = []string{"*"}
	return b.wait(b.submit(s))[0]
}

func TestSuccessOnRelease5NeedsAllEarlierFiles(t *testing.T) {
	resumingCluster(t, []release.Number{release.Five}, func(t *testing.T, b *cluster) {
		if r := b.resume("2", 1); !r.Cause.Is(tasks.CauseResultsLost) || len(r.Outputs) != 1 {
			t.Errorf("without the earlier file, the result is %+v; want a failure with the new file", r)
		}
		if r := b.resume("1", 1); r.State != tasks.StateDone {
			t.Errorf("with the earlier file, the result is %+v; want a success", r)
		}
	})
}

func TestRelease6GetsEarlierFilesOfCorrectedTask(t *testing.T) {
	resumingCluster(t, []release.Number{release.Six}, func(t *testing.T, b *cluster) {
		r := b.resume("2", 1)
		if string(r.Stdout) != "same work" || !strings.Contains(r.Cause.OrZero().Omission, `kept "1"`) {
			t.Errorf("the result is %+v, want results that the worker accepts, and a notice", r)
		}
	})
}

func TestTaskWithCheckpointPrefersWorkerThatCarriesResults(t *testing.T) {
	resumingCluster(t, []release.Number{release.Five, release.Seven, release.Five}, func(t *testing.T, b *cluster) {
		for i := range 10 {
			retries := i % 2 // other tasks would leave the worker on which they have failed
			if r := b.resume(fmt.Sprint("file", i), retries); r.Worker != "w2" {
				t.Errorf("attempt %d has run on %s, want w2", r.Attempt, r.Worker)
			}
		}
	})
}

func TestCopyOfOlderWorkerKeepsLostNames(t *testing.T) {
	c := &checkpoint{}
	c.Untracked = map[string]*record.UntrackedFiles{"older": {Lost: tasks.FileNames{Names: []string{"1"}}}}

	for _, reported := range []*tasks.CheckpointResults{nil, {}} {
		if got := c.withUntracked(reported, "older"); got.Lost.IsEmpty() {
			t.Errorf("withUntracked(%v) = %+v, want the lost file", reported, got)
		}
	}
}

// namedCopies is the store of a worker whose copies nobody reads.
type namedCopies struct{}

func (namedCopies) Discard(*tasks.Content) {}

func (namedCopies) Take(context.Context, io.Reader, int64) (tasks.Content, error) {
	return tasks.Content{Blob: strings.Repeat("b", 64)}, nil
}

func TestStateWithoutResultsIsRefusedAfterCancelOnRelease6(t *testing.T) {
	saveAtCancel := func(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
		o := stopped(ctx)
		a.Checkpoints.Save(ctx, nil, 0, time.Hour, true)
		return o
	}

	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		info := b.add("w1", saveAtCancel, func(c *running.Config) { c.Checkpoints = namedCopies{} }).info()
		info.Release = uint8(release.Six)
		b.m.Update(info)

		s := cmd("x", tasks.Any())
		s.Task.Checkpoint = &tasks.Checkpoint{Paths: []string{"state"}}
		run := b.submit(s)
		time.Sleep(time.Second)
		run.Cancel(tasks.StopCancel)

		if r, _ := b.m.Task(b.wait(run)[0].ID); r.Checkpoint != nil {
			t.Errorf("the master has asked for the copy: %+v", r.Checkpoint)
		}
	})
}
