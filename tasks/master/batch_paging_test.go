package master

import (
	"context"
	"io"
	"slices"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	running "github.com/scagent/scagent/tasks/worker"
	"github.com/scagent/scagent/test/harness/suite"
)

// tasksBeyondMemory is the size of a detached batch whose last blocks wait in the journal.
const tasksBeyondMemory = loadedTasks + 3*blockTasks

// commitNumbers commits a detached batch that runs limit of n tasks at once, and returns it with the id of its last task.
func commitNumbers(t *testing.T, m *Master, n, limit int) (*Batch, tasks.ID) {
	t.Helper()
	batch := openNumbers(t, m, durableOptions(true), n)
	batch.limit = limit
	if err := batch.Commit(); err != nil {
		t.Fatal(err)
	}
	return batch, m.Newest(tasks.ID{}, nil, 1)[0].ID
}

// resultsOf returns the results that a follower gets within an hour, and closes it.
func resultsOf(t *testing.T, f *Follower) (rs []*tasks.Result) {
	t.Helper()
	defer f.Close()
	ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
	defer cancel()
	for {
		switch e, err := f.Next(ctx); {
		case err == io.EOF:
			return rs
		case err != nil:
			t.Fatalf("after %d results: %v", len(rs), err)
		case e.Type == EventResult:
			rs = append(rs, e.Result)
		}
	}
}

func mustFollow(t *testing.T, m *Master, id tasks.ID) *Follower {
	t.Helper()
	f, err := m.Follow(id)
	if err != nil {
		t.Fatal(err)
	}
	return f
}

// blockedReads is a journal whose blocks cannot be read until open is closed.
type blockedReads struct {
	Journal
	open chan struct{}
}

func (j blockedReads) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	if k == record.KindBlock {
		<-j.open
	}
	return j.Journal.Get(k, id)
}

func TestBatchIsListedBeforeItsFirstBlockIsRead(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 3)
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		b.killMaster()
		open := make(chan struct{})
		defer close(open)
		b.change = func(c *Config) { c.Journal = blockedReads{c.Journal, open} }
		b.restartMaster()
		if runs := b.m.Runs(10); len(runs) != 1 || runs[0].Run != batch.ID() || runs[0].Queued != 3 {
			t.Errorf("Runs = %+v, want the batch with 3 queued tasks", runs)
		}
	})
}

func TestFindIDFindsWaitingTask(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		batch, id := commitNumbers(t, b.m, tasksBeyondMemory, 1)
		e, err := tasks.ParseEnding(id.Short())
		if err != nil {
			t.Fatal(err)
		}
		check := func(when string) {
			if found, err := b.m.FindID(e); err != nil || !slices.Equal(found, []tasks.ID{id}) {
				t.Errorf("%s: FindID(%s) = %v, %v, want %s", when, e, found, err, id)
			}
		}
		check("waiting")
		if _, err := b.m.Cancel(batch.ID(), tasks.StopCancel); err != nil {
			t.Fatal(err)
		}
		check("cancelled")
		b.killMaster()
		b.restartMaster()
		check("after a restart")
	})
}

func TestWaitingTaskCanBeCancelledAlone(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		_, id := commitNumbers(t, b.m, tasksBeyondMemory, 1)
		if n, err := b.m.Cancel(id, tasks.StopCancel); n != 1 || err != nil {
			t.Errorf("Cancel = %d, %v; want 1", n, err)
		}
		for _, when := range []string{"at once", "after a restart"} {
			if r, err := b.m.Task(id); err != nil || r.State != tasks.StateCancelled {
				t.Errorf("%s: the task is %s, %v", when, r.State, err)
			}
			if last := b.m.Newest(tasks.ID{}, []tasks.State{tasks.StateQueued}, 1)[0]; last.ID == id {
				t.Errorf("%s: the task is listed as queued", when)
			}
			if c := b.m.Runs(1)[0].Counts; c != (Counts{Queued: tasksBeyondMemory - 1, Cancelled: 1}) {
				t.Errorf("%s: the run has %+v", when, c)
			}
			b.killMaster()
			b.restartMaster()
		}
	})
}

func TestFollowerOfOneTaskGetsOnlyItsResultWhenRunIsCancelled(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		batch, last := commitNumbers(t, b.m, tasksBeyondMemory, 1)
		first := b.m.List(tasks.ID{}, nil, 1)[0].ID
		followers := map[tasks.ID]*Follower{first: mustFollow(t, b.m, first), last: mustFollow(t, b.m, last)}
		all := mustFollow(t, b.m, batch.ID())
		if n, err := b.m.Cancel(batch.ID(), tasks.StopCancel); n != tasksBeyondMemory || err != nil {
			t.Errorf("Cancel = %d, %v; want %d", n, err, tasksBeyondMemory)
		}
		for id, f := range followers {
			if rs := resultsOf(t, f); len(rs) != 1 || rs[0].ID != id || rs[0].State != tasks.StateCancelled {
				t.Errorf("the follower of %s got %d results, want only that it was cancelled", id, len(rs))
			}
		}
		if n := len(resultsOf(t, all)); n != tasksBeyondMemory {
			t.Errorf("the follower of the run got %d results, want %d", n, tasksBeyondMemory)
		}
	})
}

func TestFollowedWaitingTaskRunsInItsTurn(t *testing.T) {
	suite.Long(t)
	var started atomic.Int32
	run := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		started.Add(1)
		return numberRunner(ctx, a)
	}
	withJournals(t, 1, run, func(t *testing.T, b *cluster) {
		for range loadedTasks / leastLoaded { // with these, a small batch has waiting tasks
			openNumbers(t, b.m, durableOptions(false), 0)
		}
		const all = leastLoaded + 2*blockTasks
		_, id := commitNumbers(t, b.m, all, 500)
		if rs := resultsOf(t, mustFollow(t, b.m, id)); len(rs) != 1 || rs[0].ID != id || !rs[0].State.Final() {
			t.Errorf("the follower got %d results, want that of its task", len(rs))
		}
		if n := started.Load(); n < all-500 {
			t.Errorf("the last of %d tasks ended when %d had started", all, n)
		}
	})
}

func TestDetachedBatchFillsLargePoolBesideOtherJobs(t *testing.T) {
	const slots = leastLoaded + 2*blockTasks

	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		w := b.add("w1", func(ctx context.Context, _ *execution.Attempt) tasks.Outcome { return stopped(ctx) }, func(c *running.Config) { c.Slots = slots })
		info := w.info()
		info.Slots = slots
		b.m.Update(info)

		for range 12 {
			commitNumbers(t, b.m, 2, MaxBatchLimit)
		}
		batch, _ := commitNumbers(t, b.m, 3*slots, MaxBatchLimit)
		time.Sleep(time.Minute)

		b.m.mu.Lock()
		defer b.m.mu.Unlock()
		if got := b.m.figures.Running; got != slots || batch.inMemory > slots+leastLoaded+blockTasks {
			t.Errorf("%d of %d slots work, with %d tasks in memory", got, slots, batch.inMemory)
		}
	})
}
