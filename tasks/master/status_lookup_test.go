package master

import (
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// overtakenRead is a journal that lets waiting tasks run during one read of an end.
type overtakenRead struct {
	blockedReads
	isArmed atomic.Bool

	readsFirst  bool          // the read takes place before the tasks run
	confirmsEnd time.Duration // how long after its write the master learns that an end is on disk
}

func (j *overtakenRead) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	value, err := j.blockedReads.Get(k, id)
	if k != record.KindEnd || !j.isArmed.Swap(false) {
		return value, err
	}

	close(j.open)
	time.Sleep(time.Minute)

	if j.readsFirst {
		return value, err
	}
	return j.blockedReads.Get(k, id)
}

func (j *overtakenRead) Write(done func(error), rs ...journal.Record) {
	isEnd := func(r journal.Record) bool { return r.Kind == record.KindEnd }
	if !slices.ContainsFunc(rs, isEnd) {
		j.Journal.Write(done, rs...)
		return
	}

	j.Journal.Write(func(err error) { time.AfterFunc(j.confirmsEnd, func() { done(err) }) }, rs...)
}

// withOvertakenRead runs a test with a task that waits in j until its end is read for the first time.
func withOvertakenRead(t *testing.T, j *overtakenRead, test func(t *testing.T, m *Master, id tasks.ID)) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		_, id := commitNumbers(t, b.m, 1, 1)
		b.killMaster()

		b.change = func(c *Config) {
			j.blockedReads = blockedReads{c.Journal, make(chan struct{})}
			c.Journal = j
			c.MaxKept = 1
		}
		b.restartMaster()
		b.add("w1", numberRunner)
		synctest.Wait()

		j.isArmed.Store(true)
		test(t, b.m, id)
	})
}

func wantTaskState(t *testing.T, m *Master, id tasks.ID, want tasks.State) {
	t.Helper()
	if r, err := m.Task(id); err != nil || r.State != want {
		t.Errorf("the task is %s, %v; want %s", r.State, err, want)
	}
}

func TestWaitingTaskThatRunsDuringItsLookupIsNotReportedAsCancelled(t *testing.T) {
	withOvertakenRead(t, &overtakenRead{readsFirst: true}, func(t *testing.T, m *Master, id tasks.ID) {
		var lookup sync.WaitGroup
		lookup.Go(func() { wantTaskState(t, m, id, tasks.StateDone) })

		time.Sleep(10 * time.Second)
		commitNumbers(t, m, 1, 1) // its end removes the first run from memory
		lookup.Wait()
	})
}

func TestWaitingTaskThatRunsDuringItsLookupEndsOnlyWhenTheJournalConfirmsIt(t *testing.T) {
	const confirmsEnd = 2 * time.Minute

	withOvertakenRead(t, &overtakenRead{confirmsEnd: confirmsEnd}, func(t *testing.T, m *Master, id tasks.ID) {
		wantTaskState(t, m, id, tasks.StateRunning)
		wantTaskState(t, m, id, tasks.StateRunning)

		time.Sleep(confirmsEnd)
		wantTaskState(t, m, id, tasks.StateDone)
	})
}
