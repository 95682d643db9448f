package master

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/test/harness/bounds"
)

// delayedJournal is a journal that writes nothing until flush is called.
type delayedJournal struct {
	Journal
	mu    sync.Mutex
	queue []func()
}

func (l *delayedJournal) Write(done func(error), rs ...journal.Record) {
	l.enqueue(func() { l.Journal.Write(done, rs...) })
}

func (l *delayedJournal) Try(done func(error), rs ...journal.Record) {
	l.enqueue(func() { l.Journal.Try(done, rs...) })
}

func (l *delayedJournal) enqueue(f func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.queue = append(l.queue, f)
}

// flush writes the pending records, but none that follow.
func (l *delayedJournal) flush() {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, f := range l.queue {
		f()
	}
	l.queue = nil
}

// withDelayedJournal runs a test with a master that has a delayedJournal, and without workers.
func withDelayedJournal(t *testing.T, test func(t *testing.T, b *cluster)) {
	dir, boxes := t.TempDir(), t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		b := newCluster(t, bounds.Log(t, testLog{t}), func(b *cluster) {
			b.dir, b.outboxes = dir, boxes
			b.change = func(cfg *Config) {
				b.delayed = &delayedJournal{Journal: cfg.Journal}
				cfg.Journal = b.delayed
			}
		})
		defer b.close()
		test(t, b)
	})
}

// Ids, attempts, grants, results and acks are only sent once they are on disk.
func TestJournalIsWrittenFirst(t *testing.T) {
	var c startCounter
	withDelayedJournal(t, func(t *testing.T, b *cluster) {
		w := b.add("w1", c.run(time.Second))
		for _, attempts := range []int{3, 1} {
			submitted := make(chan *Run, 1)
			go func() {
				submitted <- b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Attempts = attempts }))
			}()
			time.Sleep(time.Minute)
			var run *Run
			select {
			case <-submitted:
				t.Fatal("an id was given out before it was on disk")
			default:
				b.delayed.flush()
				run = <-submitted
			}
			id := run.Tasks()[0].ID
			time.Sleep(time.Minute)
			if n := c.of(id); n != 0 || w.w.Load().Busy != 0 {
				t.Fatalf("it was started %d times, with %d slots busy, before its attempt was on disk", n, w.w.Load().Busy)
			}
			b.delayed.flush()
			if attempts == 1 {
				synctest.Wait()
				if w.w.Load().Busy != 1 || c.of(id) != 0 {
					t.Fatalf("%d slots are busy and the task was started %d times before its grant was on disk, want one slot and no start", w.w.Load().Busy, c.of(id))
				}
				b.delayed.flush()
			}
			time.Sleep(time.Minute)
			if s := run.Tasks()[0].State; c.of(id) != 1 || s.Final() {
				t.Fatalf("it was started %d times and is %s before its end was on disk", c.of(id), s)
			}
			if w.w.Outcomes() != 1 {
				t.Error("the worker has forgotten an outcome that is not on the master's disk")
			}
			next := b.submit(cmd("next", tasks.On("w1"), func(o *tasks.Options) { o.Slots, o.Ephemeral = 2, true }))
			if s := b.wait(next)[0].State; s != tasks.StateDone {
				t.Errorf("a task for all slots is %s after the result, want done", s)
			}
			b.delayed.flush()
			if rs := b.wait(run); rs[0].State != tasks.StateDone {
				t.Errorf("it is %s", rs[0].State)
			}
			time.Sleep(2 * time.Second) // acks travel together
			if n := w.w.Outcomes(); n != 0 {
				t.Errorf("the worker still has %d outcomes", n)
			}
		}
	})
}

// fullJournal is a journal that refuses new records while it is full.
type fullJournal struct {
	Journal
	full atomic.Bool

	stalls atomic.Bool // no write ends
}

func (j *fullJournal) Write(done func(error), rs ...journal.Record) {
	if !j.stalls.Load() {
		j.Journal.Write(done, rs...)
	}
}

func (j *fullJournal) Try(done func(error), rs ...journal.Record) {
	if j.full.Load() {
		go done(journal.ErrFull)
	} else {
		j.Journal.Try(done, rs...)
	}
}

// fillJournal gives the master a full journal.
func (b *cluster) fillJournal() (j *fullJournal) {
	b.killMaster()
	before := b.change
	b.change = func(cfg *Config) {
		before(cfg)
		j = &fullJournal{Journal: cfg.Journal}
		cfg.Journal = j
	}
	b.restartMaster()
	j.full.Store(true)
	return j
}

// endsWaitForRoom is a journal that stores the ends of tasks only after room is closed.
type endsWaitForRoom struct {
	Journal
	room chan struct{}
}

func (j endsWaitForRoom) Write(done func(error), rs ...journal.Record) {
	if !slices.ContainsFunc(rs, func(r journal.Record) bool { return r.Kind == record.KindEnd }) {
		j.Journal.Write(done, rs...)
		return
	}

	go func() {
		<-j.room
		j.Journal.Write(done, rs...)
	}()
}

func TestFollowerGetsResultsWhoseRecordsHaveWaitedForRoom(t *testing.T) {
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		room := make(chan struct{})
		b.change = func(c *Config) { c.Journal = endsWaitForRoom{c.Journal, room} }
		b.killMaster()
		b.restartMaster()

		batch := openNumbers(t, b.m, durableOptions(false), 2)
		batch.Seal()
		time.Sleep(time.Second)

		time.AfterFunc(time.Minute, func() { close(room) })
		if got := resultsOf(t, mustFollow(t, b.m, batch.ID())); len(got) != 2 {
			t.Errorf("the follower has %d results, want 2", len(got))
		}
	})
}

func TestAttemptThatCannotBeRecordedSaysWhy(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		j := b.fillJournal()
		j.full.Store(false)
		j.stalls.Store(true)
		defer j.stalls.Store(false)

		run := b.submit(cmd("x", tasks.Any()))
		j.full.Store(true)
		time.Sleep(10 * time.Second)

		if got := run.Tasks()[0].Waits; got != journal.ErrFull.Error() {
			t.Errorf("the task waits with %q, want %q", got, journal.ErrFull)
		}
	})
}

func TestSubmitFailsIfJournalRefuses(t *testing.T) {
	var c startCounter
	withJournals(t, 1, c.run(time.Second), func(t *testing.T, b *cluster) {
		j := b.fillJournal()
		for range 3 {
			_, err := b.m.Submit(t.Context(), cmd("x", tasks.All()))
			if !errors.Is(err, tasks.ErrNotKept) || !errors.Is(err, journal.ErrFull) {
				t.Fatalf("Submit = %v, want ErrNotKept and ErrFull", err)
			}
		}
		if rs := b.m.List(tasks.ID{}, nil, 10); len(rs) != 0 || b.m.Stats().Open != 0 || len(b.m.runs) != 0 || !b.m.sched.Idle() {
			t.Errorf("after the errors there are the tasks %+v, %+v, %d runs, and the scheduler is idle: %t; want none and idle", rs, b.m.Stats(), len(b.m.runs), b.m.sched.Idle())
		}
		if _, err := b.m.Call(t.Context(), &tasks.Submission{Task: cmd("x", tasks.Any()).Task, Options: tasks.DefaultOptions()}); err != nil {
			t.Errorf("Call, which needs no journal, = %v", err)
		}
		j.full.Store(false)
		b.awaitFinal(b.submitMany(1, tasks.Any()))
		time.Sleep(time.Minute)
		if len(c.starts) != 2 {
			t.Errorf("%d tasks were started, want those two that were accepted", len(c.starts))
		}
	})
}

// SubmitMany accepts all submissions or none.
func TestSubmitManyAcceptsAllOrNone(t *testing.T) {
	var c startCounter
	withJournals(t, 2, c.run(time.Second), func(t *testing.T, b *cluster) {
		many := []tasks.Submission{cmd("0", tasks.Any()), cmd("1", tasks.All()), cmd("2", tasks.On("w2"), func(o *tasks.Options) { o.Ephemeral = true })}
		for i, bad := range []tasks.Submission{cmd("", tasks.Any()), cmd("x", tasks.On("nobody"), func(o *tasks.Options) { o.WaitWorkers = 0 })} {
			if _, err := b.m.SubmitMany(t.Context(), append(many[:3:3], bad)); err == nil || !strings.Contains(err.Error(), "submission 3: ") {
				t.Errorf("with bad submission %d the error is %v", i, err)
			}
		}
		j := b.fillJournal()
		if _, err := b.m.SubmitMany(t.Context(), many); !errors.Is(err, tasks.ErrNotKept) {
			t.Errorf("on a full disk the error is %v, want ErrNotKept", err)
		}
		j.full.Store(false)
		time.Sleep(time.Minute)
		if s := b.m.Stats(); s.Open != 0 || s.Submitted != 0 || len(c.starts) != 0 || !b.m.sched.Idle() {
			t.Errorf("after the errors there are %+v, %d starts, and the scheduler is idle: %t; want none and idle", s, len(c.starts), b.m.sched.Idle())
		}
		runs, err := b.m.SubmitMany(t.Context(), many)
		if err != nil {
			t.Fatal(err)
		}
		for i, n := range []int{1, 2, 1} {
			if rs := b.wait(runs[i]); len(rs) != n || string(rs[0].Value) != fmt.Sprintf("%q", fmt.Sprint(i)) {
				t.Errorf("run %d: %+v", i, rs)
			}
		}
		if _, err := b.m.SubmitMany(t.Context(), make([]tasks.Submission, MaxMany+1)); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("too many: %v", err)
		}
	})
}

// A worker keeps the result of a failed attempt until the retry is on the master's disk.
func TestFailedAttemptIsAckedOnceRetryIsOnDisk(t *testing.T) {
	var starts atomic.Int32
	withDelayedJournal(t, func(t *testing.T, b *cluster) {
		w := b.add("w1", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			if starts.Add(1) == 1 {
				return tasks.Outcome{Code: tasks.Exit, Exit: 1}
			}
			time.Sleep(time.Minute)
			return succeeded()
		})
		submitted := make(chan *Run, 1)
		go func() { submitted <- b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry = 1 })) }()
		for range 2 { // the task, and its attempt
			time.Sleep(time.Second)
			b.delayed.flush()
		}
		time.Sleep(5 * time.Second)
		if n := w.w.Outcomes(); starts.Load() != 1 || n != 1 {
			t.Errorf("after %d attempts the worker has %d outcomes, want one that is not yet acknowledged", starts.Load(), n)
		}
		b.delayed.flush()
		time.Sleep(5 * time.Second)
		if n := w.w.Outcomes(); starts.Load() != 2 || n != 0 {
			t.Errorf("after %d attempts the worker has %d outcomes, want none, and that the second runs", starts.Load(), n)
		}
		time.Sleep(time.Minute)
		b.delayed.flush()
		if rs := b.wait(<-submitted); rs[0].State != tasks.StateDone {
			t.Errorf("it is %s, want done", rs[0].State)
		}
	})
}
