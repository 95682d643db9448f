package master

import (
	"context"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/journal"
)

// laggingJournal stores all calls that have come meanwhile after each delay. A crash loses those that wait.
type laggingJournal struct {
	*smallJournal
	delay time.Duration

	mu         sync.Mutex
	waiting    []func()
	isWriting  bool
	hasCrashed bool
	commits    int
}

func (j *laggingJournal) Try(done func(error), rs ...journal.Record) { j.Write(done, rs...) }

func (j *laggingJournal) Write(done func(error), rs ...journal.Record) {
	j.mu.Lock()
	defer j.mu.Unlock()

	j.waiting = append(j.waiting, func() {
		if j.hasCrashed {
			go done(journal.ErrFailed)
		} else {
			j.smallJournal.Write(done, rs...)
		}
	})
	if !j.isWriting {
		j.isWriting = true
		go j.commitAll()
	}
}

func (j *laggingJournal) commitAll() {
	j.mu.Lock()
	defer j.mu.Unlock()

	for len(j.waiting) > 0 {
		group := j.waiting
		j.waiting = nil

		j.mu.Unlock()
		time.Sleep(j.delay)
		j.mu.Lock()

		j.commits++
		for _, store := range group {
			store()
		}
	}
	j.isWriting = false
}

// slowDiskLab has a followed batch on two workers, whose master has a laggingJournal.
type slowDiskLab struct {
	*cluster
	disk  *laggingJournal
	batch *Batch
	slots int

	starts  [slowDiskTasks]atomic.Int32
	running atomic.Int32
	crowded atomic.Bool // more than two tasks have run at once
}

const (
	slowDiskTasks   = 400
	slowDiskRunTime = 50 * time.Millisecond
)

func onSlowDisk(t *testing.T, change func(*tasks.Options), test func(*testing.T, *slowDiskLab)) {
	l := &slowDiskLab{}
	inBubble(t, 2, l.run, func(t *testing.T, b *cluster) {
		l.cluster = b
		l.slots = 2 * b.workers["w1"].info().Slots
		l.disk = &laggingJournal{smallJournal: newSmallJournal(1 << 30), delay: 40 * time.Millisecond}
		b.change = func(cfg *Config) { cfg.Journal = l.disk }
		l.crash()

		o := durableOptions(false)
		o.Rejoinable = true
		change(&o)

		l.batch = openNumbers(t, b.m, o, slowDiskTasks)
		l.batch.Seal()
		test(t, l)

		b.killMaster()
		time.Sleep(time.Second) // for the last writes
		b.change = func(*Config) {}
		b.restartMaster()
	})
}

func (l *slowDiskLab) run(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	l.starts[a.Index].Add(1)
	if l.running.Add(1) > 2 {
		l.crowded.Store(true)
	}
	defer l.running.Add(-1)

	select {
	case <-time.After(slowDiskRunTime):
		return succeeded()
	case <-ctx.Done():
		return stopped(ctx)
	}
}

func (l *slowDiskLab) crash(workers ...string) {
	l.disk.mu.Lock()
	l.disk.hasCrashed = true
	l.disk.mu.Unlock()

	l.killMaster()
	for _, name := range workers {
		l.kill(name)
	}

	l.disk = &laggingJournal{smallJournal: l.disk.smallJournal, delay: l.disk.delay}
	l.restartMaster()
}

func (l *slowDiskLab) rejoin() *Follower {
	batch, f, _, err := l.runByID(l.batch.id).Rejoin(0)
	if err != nil {
		l.t.Fatal(err)
	}
	l.batch = batch
	return f
}

func TestFreeSlotsDoNotWaitForDisk(t *testing.T) {
	onSlowDisk(t, func(*tasks.Options) {}, func(t *testing.T, l *slowDiskLab) {
		began := time.Now()
		for range l.batch.Results(t.Context()) {
		}

		ideal := slowDiskTasks * slowDiskRunTime / time.Duration(l.slots)
		if took := time.Since(began); took > ideal+4*l.disk.delay {
			t.Errorf("%v of work took %v", ideal, took)
		}

		l.disk.mu.Lock()
		defer l.disk.mu.Unlock()
		if most := int(ideal/lateInterval) + 8; l.disk.commits > most {
			t.Errorf("the journal has had %d commits, want at most %d", l.disk.commits, most)
		}
	})
}

func TestCrashesRepeatNoReservedAttempt(t *testing.T) {
	for name, change := range map[string]func(*tasks.Options){
		"plain":       func(*tasks.Options) {},
		"one attempt": func(o *tasks.Options) { o.Attempts = 1 },
		"two at once": func(o *tasks.Options) { o.Pace = &tasks.Pace{Limit: 2} },
	} {
		t.Run(name, func(t *testing.T) {
			onSlowDisk(t, change, func(t *testing.T, l *slowDiskLab) {
				var f *Follower
				for _, ms := range []time.Duration{330, 10, 170, 215, 260} {
					time.Sleep(ms * time.Millisecond)
					l.crash()
					f = l.rejoin()
				}
				readAll(f)
				time.Sleep(time.Second)

				for i, r := range l.batch.Tasks() {
					if n := l.starts[i].Load(); n != 1 || r.State != tasks.StateDone {
						t.Fatalf("task %d is %s after %d starts: %s", i, r.State, n, r.Text)
					}
				}
				if l.batch.Options.Pace != nil && l.crowded.Load() {
					t.Error("too many tasks have run at once")
				}
			})
		})
	}
}

func TestReservedAttemptOfLostWorkerDoesNotCount(t *testing.T) {
	onSlowDisk(t, func(o *tasks.Options) { o.Attempts = 2 }, func(t *testing.T, l *slowDiskLab) {
		time.Sleep(330 * time.Millisecond)
		l.crash("w2")
		readAll(l.rejoin())
		time.Sleep(time.Second)

		results := l.batch.Tasks()
		for i, r := range results {
			if n := l.starts[i].Load(); r.State != tasks.StateDone || n > int32(r.Attempt) {
				t.Fatalf("task %d is %s by attempt %d, after %d starts", i, r.State, r.Attempt, n)
			}
		}
		if last := results[slowDiskTasks-1]; last.Attempt != 1 {
			t.Errorf("the last task has had attempt %d, although it was not reserved", last.Attempt)
		}
	})
}
