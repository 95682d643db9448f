package master

import (
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// runWrites is a journal that counts the writes of records of runs.
type runWrites struct {
	Journal
	count *atomic.Int32
}

func (j runWrites) Write(done func(error), rs ...journal.Record) {
	for _, r := range rs {
		if r.Kind == record.KindRun {
			j.count.Add(1)
		}
	}
	j.Journal.Write(done, rs...)
}

// newestTasks returns the ids of the last n tasks.
func newestTasks(m *Master, n int) (ids []tasks.ID) {
	for _, r := range m.Newest(tasks.ID{}, nil, n) {
		ids = append(ids, r.ID)
	}
	return ids
}

func TestJobAfterManyTasksWritesItsRecordSeldom(t *testing.T) {
	withJournals(t, 4, numberRunner, func(t *testing.T, b *cluster) {
		var writes atomic.Int32
		b.killMaster()
		b.change = func(c *Config) { c.Journal = runWrites{c.Journal, &writes} }
		b.restartMaster()

		const n = 200
		first, _ := commitNumbers(t, b.m, n, n)
		last := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{AfterAny: newestTasks(b.m, n)})))
		writes.Store(0)

		if r := b.wait(last)[0]; r.State != tasks.StateDone || b.summary(first.ID()).Queued > 0 {
			t.Errorf("the last job is %s after %+v, want it done after all others", r.State, b.summary(first.ID()).Counts)
		}
		if got := writes.Load(); got > 2*promptSaves {
			t.Errorf("%d writes for %d jobs, want at most %d", got, n, 2*promptSaves)
		}
	})
}

func TestProgressThroughManyJobsIsStoredSoon(t *testing.T) {
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		jobs := []tasks.ID{b.submit(cmd("x", tasks.Any())).ID()}
		for range 2 * promptSaves {
			jobs = append(jobs, b.submit(cmd("x", tasks.Any(), starting(tasks.Start{At: time.Now().Add(time.Hour)}))).ID())
		}
		last := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{After: jobs})))
		time.Sleep(5 * minSaveDelay)

		rec, err := record.Read[record.Run](b.m.cfg.Journal, record.KindRun, last.ID())
		if err != nil || len(rec.Start.Met) != 1 {
			t.Errorf("the journal has %+v, %v; want one job that has ended", rec, err)
		}
	})
}

func TestWaiterOfATaskSleepsUntilThatTaskEnds(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		batch, unloaded := commitNumbers(t, b.m, tasksBeyondMemory, 1)
		time.Sleep(time.Second)

		b.m.mu.Lock()
		loaded := batch.stored.item.Blocks[0].First
		b.m.mu.Unlock()
		woken := map[tasks.ID]<-chan struct{}{}
		for _, id := range []tasks.ID{loaded, taskid.Plus(loaded, 1), unloaded} {
			_, changed, _ := b.m.conditions.watchJob(t.Context(), id)
			woken[id] = changed
		}

		cancel := func(id tasks.ID, want int) {
			t.Helper()
			if _, err := b.m.Cancel(id, tasks.StopCancel); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Second)

			got := 0
			for _, c := range woken {
				select {
				case <-c:
					got++
				default:
				}
			}
			if got != want {
				t.Errorf("%d waiters were woken, want %d", got, want)
			}
		}
		cancel(loaded, 1)
		cancel(batch.ID(), 3)
	})
}
