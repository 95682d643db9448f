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
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/test/harness/suite"
)

// starts records when tasks start. A task takes a second, or an hour if its command is "long". It fails if its command
// is "fail", or the name of its worker.
type starts struct {
	mu   sync.Mutex
	list []started
}

type started struct {
	id, run tasks.ID
	worker  string
	at      time.Time
}

func (s *starts) run(_ context.Context, a *execution.Attempt) tasks.Outcome {
	s.mu.Lock()
	s.list = append(s.list, started{a.ID, a.Run, a.Node, time.Now()})
	s.mu.Unlock()
	time.Sleep(time.Second)
	switch a.Task.Argv[0] {
	case "long":
		time.Sleep(150 * time.Second)
	case "fail", a.Node:
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}
	return tasks.Outcome{}
}

func (s *starts) all() []started {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Clone(s.list)
}

func starting(when tasks.Start) func(*tasks.Options) {
	return func(o *tasks.Options) { o.Detached, o.Start = true, &when }
}

func (b *cluster) summary(id tasks.ID) Summary {
	b.t.Helper()
	s, _, err := b.m.Overview(id)
	if err != nil {
		b.t.Fatal(err)
	}
	return s
}

func TestLayersOfJobsRunOnceInOrderThroughRestarts(t *testing.T) {
	t.Parallel()
	var s starts
	withJournals(t, 5, s.run, func(t *testing.T, b *cluster) {
		width := suite.Size(10, 100)
		var layers [][]tasks.ID
		before := map[tasks.ID][]tasks.ID{}
		for l := range 10 {
			var layer []tasks.ID
			for i := range width {
				var when tasks.Start
				if l > 0 {
					when.After = []tasks.ID{layers[l-1][i], layers[l-1][(i*7+1)%width]}
				}
				id := b.submit(cmd("x", tasks.Any(), starting(when))).ID()
				layer, before[id] = append(layer, id), when.After
			}
			layers = append(layers, layer)
		}
		for range 10 {
			time.Sleep(time.Duration(width) * 95 * time.Millisecond)
			b.killMaster()
			b.restartMaster()
		}
		time.Sleep(time.Minute)
		began := map[tasks.ID]time.Time{}
		for _, e := range s.all() {
			if _, twice := began[e.run]; twice {
				t.Errorf("job %s started twice", e.run)
			}
			began[e.run] = e.at
		}
		for id, first := range before {
			if sum := b.summary(id); sum.Done != 1 {
				t.Fatalf("job %s is %+v", id, sum)
			}
			for _, f := range first {
				if began[id].Before(began[f].Add(time.Second)) {
					t.Errorf("job %s started before the end of %s", id, f)
				}
			}
		}
	})
}

func TestJobAfterFailureIsCancelledWithReason(t *testing.T) {
	t.Parallel()
	var s starts
	withJournals(t, 2, s.run, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("fail", tasks.Any())).ID()
		after, anyway := b.submit(cmd("x", tasks.All(), starting(tasks.Start{After: []tasks.ID{first}}))), b.submit(cmd("x", tasks.All(), starting(tasks.Start{AfterAny: []tasks.ID{first}})))
		options := durableOptions(true)
		options.Start = &tasks.Start{After: []tasks.ID{after.ID()}}
		batch := openNumbers(t, b.m, options, 30*blockTasks)
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		if got := b.summary(after.ID()).Waits; got != "job "+first.Short()+" (fail) hasn't ended yet" {
			t.Errorf("it waits for %q", got)
		}
		if r := b.wait(after)[0]; r.State != tasks.StateCancelled || !strings.Contains(r.Text, first.Short()+", in which 1 task didn't succeed") {
			t.Errorf("the job after the failure is %s: %s", r.State, r.Text)
		}
		if rs := b.wait(anyway); len(rs) != 2 || rs[1].State != tasks.StateDone {
			t.Errorf("the job after any end has %+v", rs)
		}
		if sum := b.summary(batch.ID()); sum.Cancelled != 30*blockTasks || len(s.all()) != 3 {
			t.Errorf("the batch after the cancelled job has %+v; %d tasks have started, want 3", sum.Counts, len(s.all()))
		}
		if _, err := b.m.Submit(t.Context(), cmd("x", tasks.Any(), starting(tasks.Start{After: []tasks.ID{taskid.Plus(first, 1<<30)}}))); !errors.Is(err, tasks.ErrBadOptions) {
			t.Errorf("a job after an unknown one: %v", err)
		}
	})
}

func TestJobStartsAtItsTimeAlsoIfClockJumps(t *testing.T) {
	var s starts
	var jump atomic.Int64
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		b.change = func(cfg *Config) { cfg.Now = func() time.Time { return time.Now().Add(time.Duration(jump.Load())) } }
		at := time.Now().Add(10 * time.Hour)
		id := b.submit(cmd("x", tasks.On("w1"), starting(tasks.Start{At: at, Zone: "Asia/Tokyo"}))).ID()
		if got := b.summary(id).Wait; !got.Is(tasks.WaitTime) {
			t.Errorf("right after its submission, it waits for %+v", got)
		}
		b.killMaster()
		b.restartMaster()
		time.Sleep(2 * time.Minute)
		if got := b.summary(id).Waits; got != "it starts at 2000-01-01 19:00:00 JST" {
			t.Errorf("it waits for %q", got)
		}
		jump.Store(int64(time.Until(at) - 3*time.Minute))
		time.Sleep(5 * time.Minute)
		if all := s.all(); len(all) != 1 || !all[0].at.Add(time.Duration(jump.Load())).Equal(at) {
			t.Errorf("it started at %v, want %v by the clock", all, at)
		}
	})
}

// failures implements Jobs.
type failures struct {
	Jobs
	n atomic.Int32
}

func (f *failures) ScheduleFailed(tasks.ID, Summary, Failure) { f.n.Add(1) }

func TestScheduleLeavesOutTimesWhileItsRunGoesOn(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		var failed failures
		b.change = func(cfg *Config) { cfg.Jobs = &failed }
		long, failing := b.submit(cmd("long", tasks.Any(), starting(tasks.Start{Every: "1m"}))).ID(), b.submit(cmd("fail", tasks.Any(), starting(tasks.Start{Every: "2m"}))).ID()
		b.killMaster()
		b.restartMaster()
		time.Sleep(5*time.Minute + time.Second) // the long one runs at 1 and at 4
		if got := b.summary(long).Waits; !strings.Contains(got, "every 1m: next at") || !strings.HasSuffix(got, "has not ended; 3 left out") {
			t.Errorf("the schedule is listed with %q", got)
		}
		if got := b.summary(failing).Waits; !strings.HasSuffix(got, " failed") || failed.n.Load() != 2 {
			t.Errorf("the schedule is listed with %q; %d failures were reported, want 2", got, failed.n.Load())
		}
		b.m.Cancel(long, tasks.StopCancel)
		b.m.Cancel(failing, tasks.StopCancel)
		b.killMaster()
		b.restartMaster()
		time.Sleep(10 * time.Minute)
		if n := len(s.all()); n != 4 {
			t.Errorf("%d runs have started, want 4", n)
		}
	})
}

func TestScheduleCountsTimesThatItsAgentMissed(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		hour := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "1h"}))).ID()
		seconds := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "10s"}))).ID()
		once := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "2h"}))).ID()
		b.killMaster()
		time.Sleep(3*time.Hour + time.Minute)

		for range 2 { // the count survives a restart
			b.restartMaster()
			time.Sleep(time.Minute)
			for id, want := range map[tasks.ID]string{hour: " done; 2 missed", seconds: "; at least 1000 missed", once: " done"} {
				if got := b.summary(id).Waits; !strings.HasSuffix(got, want) {
					t.Errorf("the schedule is listed with %q, want the ending %q", got, want)
				}
			}
			b.killMaster()
		}
		b.restartMaster()
	})
}

func TestScheduleOfBatchRunsAllItsTasksEachTime(t *testing.T) {
	var s starts
	withJournals(t, 2, s.run, func(t *testing.T, b *cluster) {
		options := durableOptions(true)
		options.Start = &tasks.Start{Every: "1m", At: time.Now().Add(10 * time.Second)}
		if err := openNumbers(t, b.m, options, 5).Commit(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		b.killMaster()
		b.restartMaster()
		time.Sleep(2 * time.Minute)
		if n := len(s.all()); n != 15 {
			t.Errorf("%d tasks have started, want 3 times 5", n)
		}
	})
}

// The pool has no worker, because a year of pings would take too long: each run fails at once.
func TestYearOfScheduleRunsEachTimeOnce(t *testing.T) {
	t.Parallel()
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		berlin, _ := time.LoadLocation("Europe/Berlin")
		var mu sync.Mutex
		got := map[string]int{}
		b.change = func(cfg *Config) {
			cfg.Retain = time.Hour
			cfg.Changed = func(r tasks.Result) {
				mu.Lock()
				defer mu.Unlock()
				if r.State.Final() {
					got[r.QueuedAt.In(berlin).Format("01-02 15:04")]++
				}
			}
		}
		b.submit(cmd("x", tasks.Any(), starting(tasks.Start{Every: "30 2 * * *", Zone: "Europe/Berlin"}), func(o *tasks.Options) { o.WaitWorkers = 0 }))
		want, off := map[string]int{}, true
		b.killMaster()
		for day := time.Date(2000, 1, 2, 0, 0, 0, 0, berlin); day.Year() == 2000; day = day.AddDate(0, 0, 1) {
			time.Sleep(time.Until(day))
			date := day.Format("01-02")
			on := suite.All() && day.YearDay()%50 > 2 || slices.Contains([]string{"02-28", "02-29", "03-01", "03-25", "03-26", "03-27", "10-28", "10-29", "10-30"}, date)
			switch {
			case on && off:
				want[date+" 00:00"] = 1 // for all times that were missed
				b.restartMaster()
			case on && day.Day()%7 == 0:
				b.killMaster()
				b.restartMaster()
			case !on && !off:
				b.killMaster()
			}
			if off = !on; on && date == "03-26" {
				want[date+" 03:30"] = 1
			} else if on {
				want[date+" 02:30"] = 1
			}
		}
		time.Sleep(23 * time.Hour)
		if fmt.Sprint(got) != fmt.Sprint(want) {
			t.Errorf("the schedule ran at %v\nwant %v", got, want)
		}
		if off {
			b.change = func(*Config) {}
			b.restartMaster()
		}
	})
}

func TestRunGoesHostByHostAndHalts(t *testing.T) {
	var s starts
	withJournals(t, 4, s.run, func(t *testing.T, b *cluster) {
		pace := &tasks.Pace{Share: 25, Pause: 10 * time.Second, Halt: tasks.Halt{Now: true, What: "fail", Count: 1}}
		id := b.submit(cmd("w3", tasks.All(), func(o *tasks.Options) { o.Detached, o.Pace = true, pace })).ID()
		time.Sleep(11500 * time.Millisecond)
		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Minute)
		var got []string
		for _, e := range s.all() {
			got = append(got, fmt.Sprint(e.worker, " ", e.at.Sub(s.all()[0].at).Round(time.Second)))
		}
		if want := []string{"w1 0s", "w2 11s", "w3 22s"}; !slices.Equal(got, want) {
			t.Errorf("it started on %v, want %v", got, want)
		}
		_, rs, _ := b.m.Overview(id)
		if last := rs[3]; last.State != tasks.StateCancelled || last.Text != "halted after 1 of 3 tasks failed" {
			t.Errorf("the last task is %s: %s", last.State, last.Text)
		}
	})
}

func TestTaskOfBatchGoesToWorkerOfItsInput(t *testing.T) {
	var s starts
	withJournals(t, 3, s.run, func(t *testing.T, b *cluster) {
		batch, err := b.m.OpenBatch(tasks.Any(), durableOptions(true), 1)
		if err != nil {
			t.Fatal(err)
		}
		want := []string{"w3", "w1", "w3", "w2"}
		for _, on := range append(want, "w9") {
			if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{"x"}, Added: tasks.Added{Origin: &tasks.Origin{On: on}}}); (err != nil) != (on == "w9") {
				t.Fatalf("a task for %s: %v", on, err)
			}
		}
		batch.Commit()
		time.Sleep(time.Minute)
		if all := s.all(); !slices.EqualFunc(all, want, func(e started, w string) bool { return e.worker == w }) {
			t.Errorf("the tasks started on %v, want %v", all, want)
		}
	})
}

func TestKeyStandsForJobUntilItFailsOrIsRemoved(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		submit := func(what, key string) (id tasks.ID, duplicate bool) {
			r, err := b.m.Submit(t.Context(), cmd(what, tasks.Any(), func(o *tasks.Options) { o.Key = key }))
			if r == nil {
				t.Error(err)
				return id, false
			}
			return r.ID(), errors.Is(err, tasks.ErrDuplicate)
		}
		var wg sync.WaitGroup
		for range 10 {
			wg.Go(func() { submit("x", "good") })
		}
		wg.Wait()
		good, _ := submit("x", "good")
		bad, _ := submit("fail", "bad")
		time.Sleep(time.Minute)
		b.killMaster()
		b.restartMaster()
		if id, duplicate := submit("x", "good"); id != good || !duplicate || len(s.all()) != 2 {
			t.Errorf("after a success: %s, duplicate %v, %d starts; want %s and 2 starts", id, duplicate, len(s.all()), good)
		}
		if id, duplicate := submit("x", "bad"); id == bad || duplicate {
			t.Errorf("after a failure the key is not free")
		}
		time.Sleep(time.Minute)
		b.m.SetRetain(time.Second, 100, 1<<30)
		if _, duplicate := submit("x", "good"); duplicate {
			t.Errorf("after the removal the key is not free")
		}
	})
}

func TestJobRemembersEarlierJobThatWasRemovedMeanwhile(t *testing.T) {
	var s starts
	withJournals(t, 2, s.run, func(t *testing.T, b *cluster) {
		b.m.SetRetain(10*time.Minute, 100, 1<<30)
		late := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{At: time.Now().Add(20 * time.Minute)}))).ID()
		early := b.submit(cmd("x", tasks.Any())).ID()
		both := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{After: []tasks.ID{late, early}})))
		time.Sleep(19 * time.Minute)
		if _, err := b.m.Run(early); !errors.Is(err, tasks.ErrUnknown) {
			t.Fatalf("the early job was not removed: %v", err)
		}
		if r := b.wait(both)[0]; r.State != tasks.StateDone {
			t.Errorf("the job after both is %s: %s", r.State, r.Text)
		}
	})
}

func TestBatchKeepsReasonOfCancellationThroughRestart(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		first := b.submit(cmd("fail", tasks.Any()))
		b.wait(first)
		options := durableOptions(true)
		options.Start = &tasks.Start{After: []tasks.ID{first.ID()}}
		batch := openNumbers(t, b.m, options, 2)
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		b.killMaster()
		b.restartMaster()
		if _, rs, err := b.m.Overview(batch.ID()); len(rs) != 2 || !strings.HasPrefix(rs[1].Text, phrase.NotStartedPrefix) || !rs[1].Cause.Is(tasks.CauseNotStarted) {
			t.Errorf("its tasks are %+v, %v; want the reason", rs, err)
		}
	})
}

func TestRestoredRunHaltsRunningTasks(t *testing.T) {
	run := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.Node == "w1" {
			time.Sleep(10 * time.Second)
			return tasks.Outcome{Code: tasks.Exit, Exit: 1}
		}
		<-ctx.Done()
		return tasks.Outcome{Code: tasks.Cancelled}
	}
	withJournals(t, 2, run, func(t *testing.T, b *cluster) {
		pace := &tasks.Pace{Halt: tasks.Halt{Now: true, What: "fail", Count: 1}}
		id := b.submit(cmd("x", tasks.All(), func(o *tasks.Options) { o.Detached, o.Pace = true, pace })).ID()
		time.Sleep(time.Second)
		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Minute)
		if got := b.summary(id).Counts; got != (Counts{Failed: 1, Cancelled: 1}) {
			t.Errorf("the run has %+v, want one failed and one cancelled task", got)
		}
	})
}

// Versions that ignore these options would start all tasks at once.
func TestRecordWithStartOrPaceHasLaterVersion(t *testing.T) {
	for _, o := range []tasks.Options{{Start: &tasks.Start{Every: "1h"}}, {Pace: &tasks.Pace{Limit: 1}}} {
		if b := (&record.Run{Options: o, Stored: true}).Encode(); b[0] <= record.StoredVersion || record.Decode(b, &record.Run{}) != nil {
			t.Errorf("the record with %+v has version %d, or cannot be read", o, b[0])
		}
	}
}

func TestDuplicateBatchLeavesNoRecord(t *testing.T) {
	var s starts
	withJournals(t, 1, s.run, func(t *testing.T, b *cluster) {
		options := durableOptions(true)
		options.Key = "k"
		first, second := openNumbers(t, b.m, options, 2), openNumbers(t, b.m, options, 2)
		if err := errors.Join(first.Commit(), second.Commit()); !errors.Is(err, tasks.ErrDuplicate) {
			t.Fatalf("two commits with one key: %v", err)
		}
		second.Cancel(tasks.StopCancel) // as the API does after each error
		time.Sleep(time.Minute)
		if _, err := b.journal.Get(record.KindRun, second.ID()); err == nil {
			t.Error("the duplicate has a record, which would take the key at the next start")
		}
	})
}

func TestFailureOfAnyEarlierJobCancelsAtOnce(t *testing.T) {
	var s starts
	withJournals(t, 2, s.run, func(t *testing.T, b *cluster) {
		long, failing := b.submit(cmd("long", tasks.On("w1"))).ID(), b.submit(cmd("fail", tasks.On("w2"))).ID()
		both := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{After: []tasks.ID{long, failing}}))).ID()
		time.Sleep(2 * time.Second)
		if got := b.summary(both).Counts; got != (Counts{Cancelled: 1}) {
			t.Errorf("a second after the failure the job has %+v, want it cancelled", got)
		}
		time.Sleep(3 * time.Minute) // the long task ends
	})
}
