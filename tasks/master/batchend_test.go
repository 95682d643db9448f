package master

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/store/journal"
)

func mustCommit(t *testing.T, b *Batch) {
	t.Helper()
	if err := b.Commit(); err != nil {
		t.Fatal(err)
	}
}

func mustSummarize(t *testing.T, m *Master, id tasks.ID) Summary {
	t.Helper()
	s, _, err := m.Overview(id)
	if err != nil {
		t.Fatal(err)
	}
	return s
}

func TestEmptyBatchEndsAndStaysKnown(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 0)
		mustCommit(t, batch)
		for _, when := range []string{"at once", "after a restart"} {
			resultsOf(t, mustFollow(t, b.m, batch.ID()))
			if s := mustSummarize(t, b.m, batch.ID()); s.FinishedAt.IsZero() {
				t.Errorf("%s: the run has no time of its end", when)
			}
			b.killMaster()
			b.restartMaster()
		}
	})
}

func TestRestartKeepsProtectionOfUnfetchedFiles(t *testing.T) {
	firstMakesFile := func(ctx context.Context, a *tasks.Attempt) tasks.Outcome {
		if a.Index > 0 {
			<-ctx.Done()
			return tasks.Outcome{Code: tasks.Cancelled}
		}
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "o", Content: tasks.Content{Inline: []byte("x")}}}}
	}
	withJournals(t, 1, firstMakesFile, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 2)
		mustCommit(t, batch)
		time.Sleep(time.Second)
		b.killMaster()
		b.restartMaster()
		if _, err := b.m.Cancel(batch.ID(), tasks.StopCancel); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if open, unfetched := b.m.Keeps(); open != 0 || unfetched != 1 {
			t.Errorf("Keeps = %d, %d; want only a run with files that were not fetched", open, unfetched)
		}
	})
}

// After a kill, a task without an end in the journal counts as cancelled, and retry needs its input.
func TestAttendedTaskHoldsInputUntilItsEndIsOnDisk(t *testing.T) {
	var mu sync.Mutex
	var released []string
	onSmallDisk(t, 10<<20, numberRunner, func(t *testing.T, b *cluster, _ *smallJournal) {
		batch := openNumbers(t, b.m, durableOptions(false), 0)
		input := tasks.Input{Name: "i", Content: tasks.Content{Blob: fmt.Sprintf("%064d", 1), Size: 1}}
		if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{"cat"}, Inputs: []tasks.Input{input}}); err != nil {
			t.Fatal(err)
		}
		for _, want := range [][]string{nil, {input.Blob}} {
			time.Sleep(flushInterval * 2 / 3)
			done := mustSummarize(t, b.m, batch.ID()).Done
			mu.Lock()
			if done != 1 || !slices.Equal(released, want) {
				t.Errorf("%d tasks are done, and %q was released; want 1 and %q", done, released, want)
			}
			mu.Unlock()
		}
	}, func(cfg *Config) {
		contentsOf(cfg).release = func(c *tasks.Content) {
			mu.Lock()
			defer mu.Unlock()
			released = append(released, c.Blob)
		}
	})
}

func TestResultWithoutItsOutputNamesNoFiles(t *testing.T) {
	makesFile := func(context.Context, *tasks.Attempt) tasks.Outcome {
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "o", Content: tasks.Content{Inline: []byte("x")}}}}
	}
	onSmallDisk(t, 10<<20, makesFile, func(t *testing.T, b *cluster, _ *smallJournal) {
		batch := openNumbers(t, b.m, durableOptions(false), 20)
		batch.Seal()
		time.Sleep(time.Second)
		b.killMaster()
		b.restartMaster()
		whole := 0
		for r := range mustRun(t, b.m, batch.ID()).Each() {
			if whole += len(r.Outputs); len(r.Outputs) > 0 && len(r.Outputs[0].Inline) == 0 {
				t.Errorf("task %d names a file without its content", r.Index)
			}
		}
		if whole == 0 || whole == 20 {
			t.Errorf("%d of 20 tasks have a file, want only the first ones", whole)
		}
	}, func(cfg *Config) { cfg.RetainBytes = 2 << 10 })
}

func TestWhichBatchesCountAsInterrupted(t *testing.T) {
	t.Parallel()
	cancel := func(b *Batch) { b.Cancel(tasks.StopCancel) }
	for name, c := range map[string]struct {
		steps []func(*Batch)
		want  bool
	}{
		"cancelled before its last input": {[]func(*Batch){cancel}, true},
		"client gone before that":         {[]func(*Batch){(*Batch).Interrupt}, true},
		"client gone after the end":       {[]func(*Batch){(*Batch).Seal, (*Batch).Interrupt}, false},
		"cancelled after the end":         {[]func(*Batch){(*Batch).Seal, cancel}, false},
	} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
				batch := openNumbers(t, b.m, durableOptions(false), 2)
				next := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Start = &tasks.Start{After: []tasks.ID{batch.ID()}} }))
				time.Sleep(time.Second)
				for _, step := range c.steps {
					step(batch)
				}
				if r := b.wait(next)[0]; (r.State == tasks.StateCancelled && strings.Contains(r.Text, "interrupted")) != c.want {
					t.Errorf("the job after it is %s: %s", r.State, r.Text)
				}
				for _, when := range []string{"at once", "after a restart"} {
					if s := mustSummarize(t, b.m, batch.ID()); s.Interrupted != c.want || s.Done != 2 {
						t.Errorf("%s: the run is %+v", when, s)
					}
					b.killMaster()
					b.restartMaster()
				}
			})
		})
	}
}

// withoutTotals is a journal that a crash ends before it has the totals of a run.
type withoutTotals struct{ Journal }

func (j withoutTotals) Write(done func(error), rs ...journal.Record) {
	if !slices.ContainsFunc(rs, func(r journal.Record) bool { return r.Kind == record.KindTotals }) {
		j.Journal.Write(done, rs...)
	}
}

func TestDetachedBatchIsCompleteAfterCrashBeforeItsTotals(t *testing.T) {
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		b.change = func(c *Config) { c.Journal = withoutTotals{c.Journal} }
		b.killMaster()
		b.restartMaster()
		batch := openNumbers(t, b.m, durableOptions(true), 2)
		mustCommit(t, batch)
		time.Sleep(time.Minute)
		b.change = func(*Config) {}
		b.killMaster()
		b.restartMaster()
		if s := mustSummarize(t, b.m, batch.ID()); s.Interrupted || s.Done != 2 {
			t.Errorf("the run is %+v, want 2 tasks done", s)
		}
	})
}

func TestWaitForWorkersLimitsOnlyFirstMatch(t *testing.T) {
	t.Parallel()
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		o := durableOptions(true)
		o.Unmatched, o.WaitWorkers = true, time.Second
		batch := openNumbers(t, b.m, o, 200)
		mustCommit(t, batch)
		time.Sleep(time.Second)
		id := b.workers["w1"].info().ID
		b.end("w1")
		b.m.Depart(id)
		time.Sleep(time.Hour)
		b.add("w1", numberRunner)
		time.Sleep(time.Minute)
		if c := mustSummarize(t, b.m, batch.ID()).Counts; c != (Counts{Done: 180, Failed: 20}) {
			t.Errorf("the run has %+v, want that all tasks ran", c)
		}
	})
}

func TestWorkersMayComeBackAfterRestartOfMaster(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		b.change = func(c *Config) { c.Grace = time.Minute }
		run := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Detached, o.Unmatched, o.WaitWorkers = true, true, time.Second }))
		b.killMaster()
		b.restartMaster()
		for _, want := range []Counts{{Queued: 1}, {Lost: 1}} {
			time.Sleep(45 * time.Second)
			if c := mustSummarize(t, b.m, run.ID()).Counts; c != want {
				t.Errorf("the run has %+v, want %+v", c, want)
			}
		}
	})
}

func TestBatchCancelledBeforeItsFirstBlockLeavesMemory(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		open := make(chan struct{})
		defer close(open)
		b.change = func(c *Config) { c.Journal = blockedReads{c.Journal, open} }
		b.killMaster()
		b.restartMaster()
		batch := openNumbers(t, b.m, durableOptions(true), 3)
		mustCommit(t, batch)
		batch.Cancel(tasks.StopCancel)
		b.m.mu.Lock()
		defer b.m.mu.Unlock()
		if len(b.m.runs) > 0 {
			t.Error("the run is still in memory")
		}
	})
}

func TestFollowerSaysThatItsRunWasRemoved(t *testing.T) {
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 3)
		mustCommit(t, batch)
		time.Sleep(time.Minute)
		f := mustFollow(t, b.m, batch.ID())
		defer f.Close()
		b.m.SetRetain(time.Second, 1000, 1<<30)
		time.Sleep(time.Second)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if _, err := f.Next(ctx); !errors.Is(err, tasks.ErrUnknown) {
			t.Errorf("Next = %v, want ErrUnknown", err)
		}
	})
}

func TestRepetitionSaysThatItsRunWasRemoved(t *testing.T) {
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 20)
		mustCommit(t, batch)
		time.Sleep(time.Minute)
		again, err := b.m.Unfinished(batch.ID())
		if err != nil {
			t.Fatal(err)
		}
		for range again.Tasks {
			b.m.SetRetain(time.Second, 1000, 1<<30)
			time.Sleep(time.Second)
		}
		if !errors.Is(again.Err, tasks.ErrUnknown) {
			t.Errorf("Err = %v, want ErrUnknown", again.Err)
		}
	})
}

func TestFailuresOfFollowedBatchCanBeRepeatedAtOnce(t *testing.T) {
	withJournals(t, 2, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(false), 10)
		time.Sleep(flushInterval * 3 / 4)
		again, err := b.m.Unfinished(batch.ID())
		if err != nil {
			t.Fatal(err)
		}
		if all := maps.Collect(again.Tasks); len(all) != 1 || again.Err != nil {
			t.Errorf("%d tasks are repeated, %v; want 1", len(all), again.Err)
		}
	})
}

// A later run may have the same content by the time this one is removed.
func TestRestoredBatchReleasesNoInputThatWasGone(t *testing.T) {
	withJournals(t, 0, numberRunner, func(t *testing.T, b *cluster) {
		batch := openNumbers(t, b.m, durableOptions(true), 0)
		gone, there := fmt.Sprintf("%064d", 1), fmt.Sprintf("%064d", 2)
		for _, blob := range []string{gone, there} {
			inputs := []tasks.Input{{Name: "i", Content: tasks.Content{Blob: blob, Size: 1}}}
			if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{"cat"}, Inputs: inputs}); err != nil {
				t.Fatal(err)
			}
		}
		mustCommit(t, batch)
		b.killMaster()
		open := make(chan struct{})
		defer close(open)
		var released []string // the master calls Discard under its lock
		b.change = func(c *Config) {
			c.Journal = blockedReads{c.Journal, open}
			contentsOf(c).gone = func(c tasks.Content) bool { return c.Blob == gone }
			contentsOf(c).discard = func(c *tasks.Content) { released = append(released, c.Blob) }
		}
		b.restartMaster()
		mustRun(t, b.m, batch.ID()).Cancel(tasks.StopCancel)
		time.Sleep(2 * retention.FetchGrace)
		b.m.SetRetain(time.Second, 1000, 1<<30)
		if !slices.Equal(released, []string{there}) {
			t.Errorf("%q was released, want only the input that was there", released)
		}
	})
}

func TestScheduleOmitsTaskThatWasCancelled(t *testing.T) {
	withJournals(t, 1, numberRunner, func(t *testing.T, b *cluster) {
		options := durableOptions(true)
		options.Start = &tasks.Start{Every: "1h", At: time.Now().Add(10 * time.Second)}
		mustCommit(t, openNumbers(t, b.m, options, 3))
		if _, err := b.m.Cancel(b.m.List(tasks.ID{}, nil, 1)[0].ID, tasks.StopCancel); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Minute)
		if c := b.m.Runs(2)[1].Counts; c != (Counts{Done: 2}) {
			t.Errorf("the run of the schedule has %+v, want 2 tasks done", c)
		}
	})
}

func TestRetryCompletesBatchOfKilledMasterIfItHadAllInputs(t *testing.T) {
	for _, sealed := range []bool{true, false} {
		withJournals(t, 1, succeedAfter(time.Minute), func(t *testing.T, b *cluster) {
			batch := openNumbers(t, b.m, durableOptions(false), 3)
			next := b.submit(cmd("x", tasks.Any(), starting(tasks.Start{After: []tasks.ID{batch.ID()}})))
			if sealed {
				batch.Seal()
			}

			// The copy lacks what a master writes while it closes.
			b.m.syncBlocks(batch.ID())
			time.Sleep(time.Second)
			crashed := t.TempDir()
			if err := os.CopyFS(crashed, os.DirFS(b.dir)); err != nil {
				t.Fatal(err)
			}

			b.killMaster()
			b.dir = crashed
			b.restartMaster()
			if s := mustSummarize(t, b.m, batch.ID()); !s.Interrupted || s.Cancelled != 3 {
				t.Fatalf("the run is %+v, want interrupted with 3 cancelled tasks", s)
			}

			b.wait(b.repeatAsDetached(batch.ID()))

			s, err := b.m.Repeat(next.ID())
			if err != nil {
				t.Fatal(err)
			}
			_, err = b.m.Submit(t.Context(), s)
			if sealed && err != nil {
				t.Errorf("the retry of the next job fails: %v", err)
			}
			if !sealed && (err == nil || !strings.Contains(err.Error(), "run map for the rest")) {
				t.Errorf("with missing inputs, the retry of the next job returns %v", err)
			}
		})
	}
}

// repeatAsDetached starts the next round of a batch.
func (b *cluster) repeatAsDetached(id tasks.ID) *Run {
	b.t.Helper()
	again, err := b.m.Unfinished(id)
	if err != nil {
		b.t.Fatal(err)
	}

	again.Options.Detached = true
	round, err := b.m.OpenBatch(again.Target, again.Options, again.Limit)
	if err != nil {
		b.t.Fatal(err)
	}
	for _, task := range again.Tasks {
		if _, err := round.Add(b.t.Context(), &task); err != nil {
			b.t.Fatal(err)
		}
	}
	if err := round.Commit(); err != nil {
		b.t.Fatal(err)
	}
	return round.Run
}
