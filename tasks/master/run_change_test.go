package master

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

func holding(held bool) tasks.Change  { return tasks.Change{Hold: &held} }
func prioritizing(n int) tasks.Change { return tasks.Change{Priority: &n} }
func limitingTo(n int) tasks.Change   { return tasks.Change{AtOnce: &n} }
func withoutClient(o *tasks.Options)  { o.Detached = true }

func (b *cluster) changeRun(id tasks.ID, changes ...tasks.Change) {
	b.t.Helper()
	for _, c := range changes {
		if err := b.runByID(id).Change(b.t.Context(), c); err != nil {
			b.t.Fatal(err)
		}
	}
}

// detachedList submits a detached batch of n tasks.
func (b *cluster) detachedList(what string, n, limit int, change ...func(*tasks.Options)) tasks.ID {
	b.t.Helper()
	s := cmd(what, tasks.Any(), change...)
	s.Options.Durable = true
	s.Options.Detached = true

	batch, err := b.m.OpenBatch(s.Target, s.Options, limit)
	if err != nil {
		b.t.Fatal(err)
	}
	for range n {
		if _, err := batch.Add(b.t.Context(), &s.Task); err != nil {
			b.t.Fatal(err)
		}
	}
	if err := batch.Commit(); err != nil {
		b.t.Fatal(err)
	}
	return batch.ID()
}

func (b *cluster) wantRunning(id tasks.ID, want int) {
	b.t.Helper()
	if s := b.runByID(id).summarize(); s.Running != want {
		b.t.Fatalf("the run has %+v, want %d running", s.Counts, want)
	}
}

func TestHoldLetsRunningTasksEndAndSurvivesRestart(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		id := b.detachedList("x", 10, 0)
		time.Sleep(500 * time.Millisecond)
		b.changeRun(id, holding(true))

		// Other runs get the slots.
		b.wait(b.submit(cmd("x", tasks.Any())))
		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Hour)

		got := b.runByID(id).summarize()
		if got.Done != 2 || got.Queued != 8 || !got.Settings.Held || !strings.Contains(got.Waits, "change -release") {
			t.Fatalf("the held run is %+v, want 2 done and 8 held", got)
		}

		b.changeRun(id, holding(false))
		b.wait(b.runByID(id))
		if n := len(s.all()); n != 11 {
			t.Errorf("%d tasks have started, want 11", n)
		}
	})
}

func TestHoldKeepsBoundTasksAndRepeatedAttempts(t *testing.T) {
	var s starts
	withJournals(t, 2, s.run, func(t *testing.T, b *cluster) {
		id := b.submit(cmd("fail", tasks.All(), withoutClient, func(o *tasks.Options) { o.Retry = 1 })).ID()
		time.Sleep(500 * time.Millisecond)
		b.changeRun(id, holding(true))

		time.Sleep(time.Minute)
		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Hour)
		if n := len(s.all()); n != 2 {
			t.Fatalf("%d attempts have started during the hold, want 2", n)
		}

		b.changeRun(id, holding(false))
		for _, r := range b.wait(b.runByID(id)) {
			if r.State != tasks.StateFailed || r.Attempt != 2 {
				t.Errorf("a task is %s after attempt %d, want failed after 2", r.State, r.Attempt)
			}
		}
	})
}

func TestHoldRecallsTasksThatWereSentAhead(t *testing.T) {
	var blocked atomic.Bool
	var began atomic.Int32
	run := func(context.Context, *execution.Attempt) tasks.Outcome {
		if began.Add(1) > 20 && blocked.Load() {
			time.Sleep(400 * time.Millisecond)
		}
		return succeeded()
	}
	blocked.Store(true)

	withJournals(t, 1, run, func(t *testing.T, b *cluster) {
		id := b.detachedList("x", 200, 0)
		time.Sleep(200 * time.Millisecond)
		if sent := assignedTasks(b.m); sent <= 2 {
			t.Fatalf("the worker has %d tasks, want more than its slots", sent)
		}

		before := began.Load()
		b.changeRun(id, holding(true))
		time.Sleep(time.Minute)
		if after := began.Load(); after != before {
			t.Errorf("%d tasks have started during the hold", after-before)
		}

		blocked.Store(false)
		b.changeRun(id, holding(false))
		b.wait(b.runByID(id))
		if n := began.Load(); n != 200 {
			t.Errorf("%d tasks have started, want 200", n)
		}
	})
}

func TestHeldRunCanBeCancelledAndThenNotChanged(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		r := b.submit(cmd("x", tasks.All(), starting(tasks.Start{At: time.Now().Add(time.Minute)})))
		b.changeRun(r.ID(), holding(true))
		time.Sleep(time.Hour)

		r.Cancel(tasks.StopCancel)
		if got := b.wait(r); got[0].State != tasks.StateCancelled || len(s.all()) > 0 {
			t.Errorf("the task is %s after %d starts, want cancelled after none", got[0].State, len(s.all()))
		}
		if err := r.Change(t.Context(), holding(false)); !errors.Is(err, tasks.ErrEnded) {
			t.Errorf("Change of an ended run = %v, want ErrEnded", err)
		}
	})
}

func TestHeldRunSelectsWorkersAtItsRelease(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		r := b.submit(cmd("x", tasks.All(), starting(tasks.Start{At: time.Now().Add(time.Minute)})))
		b.changeRun(r.ID(), holding(true))
		time.Sleep(time.Hour)

		b.add("w2", s.run)
		b.changeRun(r.ID(), holding(false))
		if got := b.wait(r); len(got) != 2 {
			t.Errorf("the run has %d tasks, want one for each of 2 workers", len(got))
		}
	})
}

func TestHoldInterruptsWaitForWorkers(t *testing.T) {
	t.Parallel()
	waitsAnHour := func(o *tasks.Options) {
		o.Detached = true
		o.Unmatched = true
		o.WaitWorkers = time.Hour
	}

	for name, held := range map[string]time.Duration{"beyond the wait": 2 * time.Hour, "within the wait": 45 * time.Minute} {
		t.Run(name, func(t *testing.T) {
			var s starts
			withJournals(t, 0, s.run, func(t *testing.T, b *cluster) {
				r := b.submit(cmd("x", tasks.All(), waitsAnHour))
				time.Sleep(time.Minute)
				b.changeRun(r.ID(), holding(true))
				time.Sleep(held)
				b.changeRun(r.ID(), holding(false))
				time.Sleep(45 * time.Minute)

				b.add("w1", s.run)
				if got := b.wait(r); len(got) != 1 || got[0].State != tasks.StateDone {
					t.Errorf("the results are %+v, want one that is done", got)
				}
			})
		})
	}

	t.Run("workers come one by one", func(t *testing.T) {
		var s starts
		withJournals(t, 0, s.run, func(t *testing.T, b *cluster) {
			r := b.submit(cmd("x", tasks.All(), waitsAnHour))
			time.Sleep(time.Minute)
			b.changeRun(r.ID(), holding(true))
			for _, worker := range []string{"w1", "w2"} {
				b.add(worker, s.run)
				time.Sleep(time.Minute)
			}

			b.changeRun(r.ID(), holding(false))
			if got := b.wait(r); len(got) != 2 {
				t.Errorf("the run has %d tasks, want one for each of 2 workers", len(got))
			}
		})
	})
}

func TestChangedPriorityReordersQueuedRuns(t *testing.T) {
	for _, restart := range []bool{false, true} {
		var s starts
		withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
			whole := func(o *tasks.Options) { o.Slots = 2 }
			blocker := b.submit(cmd("long", tasks.Any(), whole))

			// Submit returns before the link is up. A blocker that is still queued at the restart would be overtaken.
			time.Sleep(time.Second)
			b.wantRunning(blocker.ID(), 1)

			var ids []tasks.ID
			for range 4 {
				ids = append(ids, b.submit(cmd("x", tasks.Any(), whole)).ID())
			}

			b.changeRun(ids[0], prioritizing(-1))
			b.changeRun(ids[1], holding(true), holding(false)) // it keeps its place
			b.changeRun(ids[3], prioritizing(5))
			if restart {
				b.killMaster()
				b.restartMaster()
			}
			b.wait(b.runByID(ids[0]))

			var got []tasks.ID
			for _, start := range s.all()[1:] {
				got = append(got, start.run)
			}
			if want := []tasks.ID{ids[3], ids[1], ids[2], ids[0]}; !slices.Equal(got, want) {
				t.Errorf("restart %v: the runs have started in the order %v, want %v", restart, got, want)
			}
		})
	}
}

func TestChangedLimitReplacesThatOfBatch(t *testing.T) {
	var s starts
	withJournals(t, 3, s.run, func(t *testing.T, b *cluster) {
		id := b.detachedList("long", 100, 2)
		time.Sleep(time.Second)
		b.wantRunning(id, 2)

		b.changeRun(id, limitingTo(4))
		time.Sleep(time.Second)
		b.wantRunning(id, 4)

		b.changeRun(id, limitingTo(1))
		b.killMaster()
		b.restartMaster()
		time.Sleep(5 * time.Second)
		b.wantRunning(id, 4)
		time.Sleep(200 * time.Second)
		b.wantRunning(id, 1)

		b.changeRun(id, limitingTo(0))
		time.Sleep(time.Second)
		b.wantRunning(id, 6)
		b.runByID(id).Cancel(tasks.StopCancel)
		time.Sleep(200 * time.Second)
	})
}

func TestHigherLimitLetsClientAddMoreTasks(t *testing.T) {
	var s starts
	inBubble(t, 2, s.run, func(t *testing.T, b *cluster) {
		sub := cmd("long", tasks.Any())
		batch, err := b.m.OpenBatch(sub.Target, sub.Options, 1)
		if err != nil {
			t.Fatal(err)
		}
		go func() {
			defer batch.Seal()
			for range 3 {
				batch.Add(t.Context(), &sub.Task)
			}
		}()

		time.Sleep(time.Second)
		b.wantRunning(batch.ID(), 1)
		b.changeRun(batch.ID(), limitingTo(3))
		time.Sleep(time.Second)
		b.wantRunning(batch.ID(), 3)
		b.wait(batch.Run)
	})
}

func TestLimitAboveThatOfHaltingClientIsRefused(t *testing.T) {
	inBubble(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		options := tasks.DefaultOptions()
		options.ClientHalt = &tasks.Halt{What: "fail", Count: 1}
		batch, err := b.m.OpenBatch(tasks.Any(), options, 2)
		if err != nil {
			t.Fatal(err)
		}
		defer batch.Seal()

		b.changeRun(batch.ID(), limitingTo(1), limitingTo(2))
		if err := batch.Change(t.Context(), limitingTo(3)); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("Change to a limit of 3 = %v, want ErrBadOptions", err)
		}
	})
}

func TestHeldScheduleLeavesOutItsTimes(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		begin := time.Now()
		id := b.submit(cmd("x", tasks.Any(), hourly)).ID()
		b.changeRun(id, holding(true))
		time.Sleep(90 * time.Minute)
		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Hour)
		if waits := b.runByID(id).summarize().Waits; !strings.HasPrefix(waits, "every 1h: it is held") {
			t.Errorf("the schedule waits with %q, want the hold", waits)
		}

		b.changeRun(id, holding(false))
		time.Sleep(time.Hour)
		if all := s.all(); len(all) != 1 || all[0].at.Sub(begin).Round(time.Minute) != 3*time.Hour {
			t.Errorf("the starts are %v, want one 3 hours after %v", all, begin)
		}
	})
}

func TestReleasedScheduleKeepsItsFirstTime(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		first := time.Now().Add(time.Hour)
		id := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{At: first, Every: "1m"}))).ID()
		b.changeRun(id, holding(true), holding(false))

		time.Sleep(time.Hour + 30*time.Second)
		if all := s.all(); len(all) != 1 || all[0].at.Before(first) {
			t.Errorf("the starts are %v, want one at %v", all, first)
		}
	})
}

func TestRunsOfScheduleGetItsPriorityAndLimit(t *testing.T) {
	var s starts
	withJournals(t, 3, s.run, func(t *testing.T, b *cluster) {
		for _, id := range []tasks.ID{b.submit(cmd("x", tasks.All(), hourly)).ID(), b.detachedList("x", 5, 1, hourly)} {
			b.changeRun(id, prioritizing(7), limitingTo(2), holding(true))
			run, err := b.runByID(id).RunNow(t.Context(), Changes{})
			if err != nil {
				t.Fatal(err)
			}

			if got, want := run.summarize().Settings, (Settings{Priority: 7, AtOnce: 2}); got != want {
				t.Errorf("a run of the schedule has %+v, want %+v", got, want)
			}
			b.wait(run)
		}
	})
}

func TestRetryKeepsPriorityAndLimitAndIsChangedWithItsJob(t *testing.T) {
	var s starts
	withJournals(t, 3, s.run, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("fail", tasks.All()))
		b.changeRun(first.ID(), prioritizing(3), limitingTo(1))
		b.wait(first)

		again, err := b.m.Repeat(first.ID())
		if err != nil {
			t.Fatal(err)
		}
		round := b.submit(again)
		b.changeRun(first.ID(), holding(true))
		if got, want := round.summarize().Settings, (Settings{Held: true, Priority: 3, AtOnce: 1}); got != want {
			t.Errorf("the round has %+v, want %+v", got, want)
		}

		b.changeRun(round.ID(), holding(false))
		b.wait(round)
	})
}

func TestChangeThatJournalRefusesHasNoEffect(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		id := b.detachedList("x", 10, 0)
		j := b.fillJournal()
		if err := b.runByID(id).Change(t.Context(), holding(true)); !errors.Is(err, tasks.ErrNotKept) {
			t.Errorf("Change with a full journal = %v, want ErrNotKept", err)
		}

		j.full.Store(false)
		b.wait(b.runByID(id))
	})
}

func TestChangeOfRemovedRunLeavesJournal(t *testing.T) {
	withJournals(t, 1, new(starts).run, func(t *testing.T, b *cluster) {
		orphan := b.m.ids.Next()
		if err := <-b.m.tryWrite([]journal.Record{{Kind: record.KindChange, ID: orphan, Value: record.Encode(&record.Change{Held: true})}}); err != nil {
			t.Fatal(err)
		}
		b.killMaster()
		b.restartMaster()

		r := b.submit(cmd("x", tasks.Any()))
		b.changeRun(r.ID(), prioritizing(1))
		b.wait(r)
		time.Sleep(time.Second)
		b.m.SetRetain(0, 0, 0)
		b.m.syncJournal()

		for _, id := range []tasks.ID{orphan, r.ID()} {
			if _, err := b.journal.Get(record.KindChange, id); !errors.Is(err, journal.ErrNone) {
				t.Errorf("reading the change of %s = %v, want ErrNone", id, err)
			}
		}
	})
}

func TestSummaryCountsTimeOnHold(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		holdForMinute := func(id tasks.ID) time.Duration {
			b.changeRun(id, holding(true))
			time.Sleep(time.Minute)
			b.changeRun(id, holding(true), holding(false), holding(false)) // repetitions have no effect
			return b.runByID(id).summarize().HeldFor.Round(time.Second)
		}

		id := b.detachedList("x", 200, 0)
		time.Sleep(500 * time.Millisecond)
		if got := holdForMinute(b.detachedList("x", 2, 0)); got != 0 {
			t.Errorf("HeldFor after a hold before the start = %v, want 0", got)
		}

		holdForMinute(id)
		if got := holdForMinute(id); got != 2*time.Minute {
			t.Errorf("HeldFor after two holds = %v, want 2m", got)
		}

		b.killMaster()
		b.restartMaster()
		if got := holdForMinute(id); got != heldForUnknown {
			t.Errorf("HeldFor after a restart = %v, want %v", got, heldForUnknown)
		}
	})
}

// assignedTasks returns how many tasks are assigned to workers.
func assignedTasks(m *Master) (n int) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, w := range m.roster.workers {
		assigned, _ := w.Len()
		n += assigned
	}
	return n
}
