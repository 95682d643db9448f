package master

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/test/harness/suite"
)

// numberRunner ends a task with the number that is its argument as output. Each tenth task fails.
func numberRunner(_ context.Context, a *execution.Attempt) tasks.Outcome {
	time.Sleep(100 * time.Millisecond)
	io.WriteString(a.Stdout, a.Task.Argv[len(a.Task.Argv)-1])
	if a.Index%10 == 9 {
		return tasks.Outcome{Code: tasks.Exit, Exit: 3, Text: "exit status 3"}
	}
	return succeeded()
}

func durableOptions(detached bool) tasks.Options {
	o := tasks.DefaultOptions()
	o.Durable, o.Detached, o.Name = true, detached, "numbers"
	return o
}

// openNumbers opens a durable batch, and adds tasks for numberRunner.
func openNumbers(t *testing.T, m *Master, o tasks.Options, n int) *Batch {
	t.Helper()
	b, err := m.OpenBatch(tasks.Any(), o, max(n, 1))
	if err != nil {
		t.Fatal(err)
	}
	for i := range n {
		if _, err := b.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{"echo", fmt.Sprint(i)}, InputText: fmt.Sprint(i)}); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// checkNumbers checks that each of the n tasks of a run has one result.
func checkNumbers(t *testing.T, r *Run, n int) {
	t.Helper()
	seen := map[int]bool{}
	for res := range r.Results(t.Context()) {
		i := res.Index
		if want := fmt.Sprint(i); seen[i] || string(res.Stdout) != want || res.Line != "echo "+want || res.Input != want || res.Name != "numbers" || res.Run != r.ID() {
			t.Fatalf("result of task %d (seen: %t): %+v", i, seen[i], res)
		}
		if want := i%10 != 9; want != (res.State == tasks.StateDone) {
			t.Fatalf("task %d is %s", i, res.State)
		}
		seen[i] = true
	}
	if len(seen) != n {
		t.Errorf("%d results, want %d", len(seen), n)
	}
}

func TestDetachedBatchContinuesAfterRestarts(t *testing.T) {
	t.Parallel()
	withJournals(t, 4, numberRunner, func(t *testing.T, b *cluster) {
		blocks := suite.Size(2, 5)
		n := blocks*blockTasks + 17
		batch := openNumbers(t, b.m, durableOptions(true), n)
		if runs := b.m.Runs(10); len(runs) != 0 {
			t.Errorf("before Commit there are %d runs", len(runs))
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		for range 3 {
			time.Sleep(time.Duration(blocks) * 4 * time.Second)
			s := b.m.Runs(10)
			if len(s) != 1 || s[0].Tasks() != n || s[0].Line != "echo 0" {
				t.Fatalf("summaries are %+v, want one of %d tasks", s, n)
			}
			b.killMaster()
			b.restartMaster()
		}
		r, err := b.m.Run(batch.ID())
		if err != nil {
			t.Fatal(err)
		}
		checkNumbers(t, r, n)
		check := func(when string) {
			t.Helper()
			s := b.m.Runs(10)
			if len(s) != 1 || s[0].Done != n-n/10 || s[0].Failed != n/10 || s[0].Open() {
				t.Errorf("%s: the summaries are %+v", when, s)
			}
			failed := b.m.Newest(tasks.ID{}, []tasks.State{tasks.StateFailed}, 10_000)
			if len(failed) != n/10 || failed[0].Index != 9 || failed[0].Line != "echo 9" {
				t.Errorf("%s: %d failed tasks are listed, want %d", when, len(failed), n/10)
			}
			r, err := b.m.Run(batch.ID())
			if err != nil {
				t.Fatal(err)
			}
			checkNumbers(t, r, n)
		}
		check("ended")
		b.killMaster()
		b.restartMaster()
		check("after a restart")
	})
}

func TestWaitingTasksTakeLittleDiskSpace(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		const n = 2 * blockTasks
		if err := openNumbers(t, b.m, durableOptions(true), n).Commit(); err != nil {
			t.Fatal(err)
		}
		size := 0
		err := b.m.cfg.Journal.Scan(record.KindBlock, tasks.ID{}, func(_ tasks.ID, block []byte) error {
			size += len(block)
			return nil
		})
		if err != nil || size == 0 || size/n > 12 {
			t.Errorf("the blocks have %d bytes for %d tasks (%v), want at most 12 for each", size, n, err)
		}
	})
}

func TestAttendedBatchEndsWithAgent(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(false), 150)
		n := 0
		for range batch.Results(t.Context()) {
			if n++; n == 100 {
				break
			}
		}
		b.killMaster()
		b.restartMaster()
		s := b.m.Runs(10)
		if len(s) != 1 || !s[0].Interrupted || s[0].Open() || s[0].Tasks() != 150 || s[0].Done < 90 || s[0].Cancelled > 50 {
			t.Errorf("the summaries are %+v, want an interrupted run", s)
		}
		time.Sleep(time.Minute)
		if s := b.m.Runs(10); s[0].Done+s[0].Failed+s[0].Cancelled != 150 {
			t.Errorf("later it is %+v", s[0])
		}
	})
}

func TestAttendedBatchIsListedAfterRestart(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(false), 150)
		batch.Seal()
		checkNumbers(t, batch.Run, 150)
		b.killMaster()
		b.restartMaster()
		r, err := b.m.Run(batch.ID())
		if err != nil {
			t.Fatal(err)
		}
		if s := r.summarize(); s.Interrupted || s.Done != 135 || s.Failed != 15 {
			t.Errorf("the summary is %+v", s)
		}
		checkNumbers(t, r, 150)
	})
}

func TestWaitingTasksAreListedAndCancelled(t *testing.T) {
	t.Parallel()
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		const n = leastLoaded*10 + 5
		batch := openNumbers(t, b.m, durableOptions(true), n)
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		b.m.mu.Lock()
		inMemory := len(b.m.tasks)
		b.m.mu.Unlock()
		if inMemory > loadedTasks+blockTasks {
			t.Errorf("%d tasks are in memory", inMemory)
		}
		list := b.m.Newest(tasks.ID{}, []tasks.State{tasks.StateQueued}, 3)
		if len(list) != 3 || list[2].Index != n-1 || list[2].Line != fmt.Sprintf("echo %d", n-1) || list[2].State != tasks.StateQueued {
			t.Errorf("the last queued tasks are %+v", list)
		}
		if r, err := b.m.Task(list[2].ID); err != nil || r.State != tasks.StateQueued {
			t.Errorf("the last task is %v, %v", r.State, err)
		}
		f, err := b.m.Follow(batch.ID())
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		if stopped, err := b.m.Cancel(batch.ID(), tasks.StopCancel); err != nil || stopped < n-100 {
			t.Errorf("Cancel = %d, %v; want nearly %d", stopped, err, n)
		}
		results := map[tasks.State]int{}
		for {
			e, err := f.Next(t.Context())
			if err == io.EOF {
				break
			}
			if err != nil {
				t.Fatal(err)
			}
			if e.Type == EventResult {
				results[e.Result.State]++
			}
		}
		if results[tasks.StateCancelled] < n-100 || results[tasks.StateCancelled]+results[tasks.StateDone]+results[tasks.StateFailed] != n {
			t.Errorf("the follower got %v", results)
		}
		for _, when := range []string{"cancelled", "after a restart"} {
			if s := b.m.Runs(10)[0]; s.Tasks() != n || s.Cancelled != results[tasks.StateCancelled] || s.Open() {
				t.Errorf("%s: %+v", when, s)
			}
			b.killMaster()
			b.restartMaster()
		}
	})
}

func TestDetachedBatchObeysLimit(t *testing.T) {
	var running, most atomic.Int32
	r := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		most.Store(max(most.Load(), running.Add(1)))
		defer running.Add(-1)
		return numberRunner(ctx, a)
	}
	withJournals(t, 4, r, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 0)
		batch.limit = 3
		for range 100 {
			add(t, batch, "echo")
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		if rs, err := batch.Wait(t.Context()); err != nil || len(rs) != 100 || most.Load() != 3 {
			t.Errorf("%d results, %v; %d tasks ran at once, want 3", len(rs), err, most.Load())
		}
	})
}

func TestDetachedTasksWaitForFirstWorker(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		unmatched := func(o *tasks.Options) { o.Detached, o.Unmatched, o.WaitWorkers = true, true, tasks.DetachedWait }
		one, never := b.submit(cmd("x", tasks.Any(), unmatched)), b.submit(cmd("x", tasks.Target{N: 1, Where: "data.x == 1"}, unmatched))
		if r := one.Tasks()[0]; !strings.Contains(r.Waits, "no workers") {
			t.Errorf("it waits for %q", r.Waits)
		}
		time.Sleep(24 * time.Hour)
		b.add("w1", numberRunner)
		if r := b.wait(one)[0]; r.State != tasks.StateDone {
			t.Errorf("it is %s: %s", r.State, r.Text)
		}
		b.end("w1") // it stays listed; days of pings would take seconds
		time.Sleep(5 * 24 * time.Hour)
		if r := never.Tasks()[0]; r.State != tasks.StateQueued || !strings.Contains(r.Waits, "data.x") {
			t.Errorf("after 6 days it is %s, and waits for %q", r.State, r.Waits)
		}
		time.Sleep(25 * time.Hour)
		if r := never.Tasks()[0]; r.Code != tasks.NeverReached || !strings.Contains(r.Text, "data.x") {
			t.Errorf("after 7 days it is %s: %s", r.State, r.Text)
		}
		if _, err := b.m.OpenBatch(tasks.On("nobody"), durableOptions(true), 0); !errors.Is(err, tasks.ErrNoMatch) {
			t.Errorf("a batch for an unknown worker: %v", err)
		}
	})
}

func TestDetachedRunForAllWaitsForWorkers(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		unmatched := func(o *tasks.Options) { o.Detached, o.Unmatched, o.WaitWorkers = true, true, 2*time.Hour }
		all, never := b.submit(cmd("x", tasks.All(), unmatched)).ID(), b.submit(cmd("x", tasks.Where("data.x == 1"), unmatched)).ID()
		cancelled := b.submit(cmd("x", tasks.All(), unmatched))
		if r := cancelled.Tasks()[0]; !strings.Contains(r.Waits, "no workers") {
			t.Errorf("it waits for %q", r.Waits)
		}
		cancelled.Cancel(tasks.StopCancel)
		time.Sleep(time.Hour)
		b.killMaster()
		b.restartMaster()
		f, err := b.m.Follow(all)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		b.add("w1", numberRunner)
		time.Sleep(time.Second)
		b.add("w2", numberRunner)
		var workers []string
		for e, err := f.Next(t.Context()); err == nil; e, err = f.Next(t.Context()) {
			if e.Type == EventResult && e.Result.State == tasks.StateDone {
				workers = append(workers, e.Worker)
			}
		}
		if slices.Sort(workers); !slices.Equal(workers, []string{"w1", "w2"}) {
			t.Errorf("it was done on %v, want w1 and w2", workers)
		}
		b.killMaster()
		b.restartMaster()
		check := func(id tasks.ID, want Counts) {
			t.Helper()
			if s, _, err := b.m.Overview(id); err != nil || s.Counts != want {
				t.Errorf("run %s has %+v, %v; want %+v", id, s.Counts, err, want)
			}
		}
		check(all, Counts{Done: 2})
		check(cancelled.ID(), Counts{Cancelled: 1})
		check(never, Counts{Queued: 1})
		time.Sleep(2 * time.Hour)
		check(never, Counts{Lost: 1})
	})
}

func TestQueueOfDetachedBatchIsRead(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 2*blockTasks)
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		q, err := ReadQueue(b.journal)
		if last := batch.stored.lastBlock(); err != nil || q.Tasks < blockTasks || q.Tasks >= 2*blockTasks || !q.Has(batch.ID()) || !q.Has(last.First) {
			t.Errorf("the queue has %d tasks, %v", q.Tasks, err)
		}
	})
}

func TestOverviewNamesRunsWithTheSlots(t *testing.T) {
	inBubble(t, 1, byName, func(t *testing.T, b *cluster) {
		b.submit(cmd("wait", tasks.Any(), func(o *tasks.Options) { o.Name = "nightly" }))
		b.submit(cmd("wait", tasks.Any(), func(o *tasks.Options) { o.Name = "nightly" }))
		time.Sleep(time.Second)
		next := b.submit(cmd("x", tasks.Any()))
		s, _, err := b.m.Overview(next.ID())
		if err != nil || !strings.Contains(s.Waits, "all slots are busy on the only matching worker (running there: 1 task of nightly") {
			t.Errorf("it waits for %q, %v", s.Waits, err)
		}
	})
}

// The client of a followed map has the output, so the run does not fill the disk with it.
func TestAttendedBatchStoresLimitedOutput(t *testing.T) {
	onSmallDisk(t, 10<<20, writingBytes(10<<10), func(t *testing.T, b *cluster, p *smallJournal) {
		batch := openNumbers(t, b.m, durableOptions(false), 100)
		batch.Seal()
		for r := range batch.Results(t.Context()) {
			if len(r.Stdout) != 10<<10 {
				t.Errorf("the client gets %d bytes", len(r.Stdout))
			}
		}
		b.killMaster()
		b.restartMaster()
		stored := 0
		for _, r := range mustRun(t, b.m, batch.ID()).Tasks() {
			stored += len(r.Stdout)
			if int64(len(r.Stdout))+r.StdoutCut != 10<<10 {
				t.Errorf("task %d has %d bytes, and lacks %d", r.Index, len(r.Stdout), r.StdoutCut)
			}
		}
		if stored < 50<<10 || stored > 200<<10 {
			t.Errorf("%d bytes of output are stored, want about 100 KiB", stored)
		}
	}, func(cfg *Config) { cfg.RetainBytes = 200 << 10 })
}

func mustRun(t *testing.T, m *Master, id tasks.ID) *Run {
	t.Helper()
	r, err := m.Run(id)
	if err != nil {
		t.Fatal(err)
	}
	return r
}

// A follower that comes after the end gets each result once, though some are still in memory.
func TestLateFollowerGetsEachResultOnce(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(false), 20)
		go batch.Seal()
		for range batch.Results(t.Context()) {
		}
		f, err := b.m.Follow(batch.ID())
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		n := 0
		for {
			e, err := f.Next(t.Context())
			if err != nil {
				break
			}
			if e.Type == EventResult {
				n++
			}
		}
		if n != 20 {
			t.Errorf("the follower gets %d results, want 20", n)
		}
	})
}

func TestResultFromJournalCanLoadLargeValue(t *testing.T) {
	large := func(context.Context, *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: outputs.ValueFile, Content: tasks.Content{Blob: "staged", Size: 5}}}}
	}
	c := &smallStore{room: 100}
	onSmallDisk(t, 10<<20, large, func(t *testing.T, b *cluster, _ *smallJournal) {
		batch := openNumbers(t, b.m, durableOptions(true), 0)
		if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Function, Name: "f"}); err != nil {
			t.Fatal(err)
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		rs := slices.Collect(batch.Results(t.Context()))
		if len(rs) != 1 || rs[0].State != tasks.StateDone || rs[0].Load == nil {
			t.Errorf("results are %+v, want one that is done and has Load", rs)
		}
	}, c.config)
}

// The inputs of failed tasks stay, so that these can be repeated.
func TestFetchedBatchKeepsOnlyInputsOfFailures(t *testing.T) {
	withFile := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		o := numberRunner(ctx, a)
		o.Outputs = leaving(1)(ctx, a).Outputs
		return o
	}
	c := &smallStore{room: 100}
	onSmallDisk(t, 10<<20, withFile, func(t *testing.T, b *cluster, _ *smallJournal) {
		batch := openNumbers(t, b.m, durableOptions(true), 0)
		input := func(i int) string { return fmt.Sprintf("a%063d", i) }
		for i := range 20 {
			task := &tasks.Task{Kind: tasks.Command, Argv: []string{"cat"}, Inputs: []tasks.Input{{Name: "i", Content: tasks.Content{Blob: input(i), Size: 1}}}}
			if _, err := batch.Add(t.Context(), task); err != nil {
				t.Fatal(err)
			}
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		synctest.Wait()
		made := len(c.held)
		if err := b.m.DropFiles(batch.ID()); err != nil || made != 20 || len(c.held) != 0 {
			t.Fatalf("DropFiles = %v; %d of %d files are left, want none of 20", err, len(c.held), made)
		}
		var held []string
		before := b.change
		b.change = func(cfg *Config) {
			before(cfg)
			contentsOf(cfg).hold = func(f *tasks.Content) { held = append(held, f.Blob) }
		}
		b.killMaster()
		b.restartMaster()
		slices.Sort(held)
		if want := []string{input(9), input(19)}; !slices.Equal(held, want) {
			t.Errorf("after a restart %q are held, want %q", held, want)
		}
	}, c.config)
}

// runWithDamagedResult runs 20 tasks. After a restart of the master, the result of the tenth, which has failed, is unreadable.
func runWithDamagedResult(t *testing.T, b *cluster) (run, damaged tasks.ID) {
	t.Helper()
	batch := openNumbers(t, b.m, durableOptions(true), 20)
	if err := batch.Commit(); err != nil {
		t.Fatal(err)
	}
	time.Sleep(time.Minute)
	damaged = slices.Collect(batch.Results(t.Context()))[9].ID
	b.killMaster()
	b.restartMaster()
	b.m.write(journal.Record{Kind: record.KindEnd, ID: damaged, Value: []byte{record.StoredVersion}})
	b.m.syncJournal()
	return batch.ID(), damaged
}

func TestResultsLogUnreadableResult(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		run, damaged := runWithDamagedResult(t, b)
		var logged strings.Builder
		b.m.cfg.Logger.SetOutput(&logged)
		rs := slices.Collect(mustRun(t, b.m, run).Results(t.Context()))
		b.m.cfg.Logger.SetOutput(io.Discard)
		if len(rs) != 19 || !strings.Contains(logged.String(), damaged.String()) {
			t.Errorf("%d results, and the log has %q; want 19, and a line about %s", len(rs), &logged, damaged)
		}
	})
}

func TestRepetitionLogsUnreadableResult(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		run, damaged := runWithDamagedResult(t, b)
		var logged strings.Builder
		b.m.cfg.Logger.SetOutput(&logged)
		again, err := b.m.Unfinished(run)
		if err != nil {
			t.Fatal(err)
		}
		var indexes []uint32
		for i := range again.Tasks {
			indexes = append(indexes, i)
		}
		b.m.cfg.Logger.SetOutput(io.Discard)
		if !slices.Equal(indexes, []uint32{19}) || !strings.Contains(logged.String(), "won't be retried: task="+damaged.String()) {
			t.Errorf("tasks %d are repeated, and the log has %q; want 19, and a line about %s", indexes, &logged, damaged)
		}
	})
}

// A client that took an incomplete list of results for all of them would remove files that it has not fetched.
func TestFollowerReportsUnreadableResultAfterTheOthers(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		run, damaged := runWithDamagedResult(t, b)
		f, err := b.m.Follow(run)
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		results := 0
		for e := (Event{}); err == nil; e, err = f.Next(ctx) {
			if e.Type == EventResult {
				results++
			}
		}
		if results != 19 || !strings.Contains(err.Error(), damaged.String()) {
			t.Errorf("the follower gets %d results and %q, want 19 and an error about %s", results, err, damaged)
		}
	})
}
