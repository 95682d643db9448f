package master

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/test/harness/suite"
)

// byName ends a task as its command says: "fail" fails, "wait" runs until it is stopped, others succeed.
func byName(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	switch a.Task.Argv[0] {
	case "fail":
		return tasks.Outcome{Code: tasks.Exit, Exit: 3, Text: "exit status 3"}
	case "wait":
		return stopped(ctx)
	}
	return succeeded()
}

// readCounter counts the reads of a journal's values.
type readCounter struct {
	*journal.Journal
	gets int
}

func (c *readCounter) Get(k journal.Kind, id tasks.ID) ([]byte, error) {
	c.gets++
	return c.Journal.Get(k, id)
}

func idsOf(rs []tasks.Result) (ids []tasks.ID) {
	for i := range rs {
		ids = append(ids, rs[i].ID)
	}
	return ids
}

func TestListFiltersStatesInOrder(t *testing.T) {
	t.Parallel()
	withJournals(t, 1, byName, func(t *testing.T, b *cluster) {
		var all []tasks.ID
		by := map[tasks.State][]tasks.ID{}
		add := func(state tasks.State, ids ...tasks.ID) {
			all = append(all, ids...)
			by[state] = append(by[state], ids...)
		}
		for i := range 60 {
			if i%6 == 0 {
				add(tasks.StateFailed, b.submit(cmd("fail", tasks.Any())).Tasks()[0].ID)
			} else {
				add(tasks.StateDone, b.submit(cmd("x", tasks.Any())).Tasks()[0].ID)
			}
		}
		b.awaitFinal(all)
		for range 2 {
			add(tasks.StateRunning, b.submit(cmd("wait", tasks.Any())).Tasks()[0].ID)
		}
		time.Sleep(time.Second)
		for range 2*archive.PageTasks + 3 {
			add(tasks.StateQueued, b.submit(cmd("x", tasks.Any())).Tasks()[0].ID)
		}
		dropped := b.submit(cmd("x", tasks.Any())).Tasks()[0].ID
		if _, err := b.m.Cancel(dropped, tasks.StopCancel); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Second)
		add(tasks.StateCancelled, dropped)

		check := func(when string) {
			t.Helper()
			for _, states := range [][]tasks.State{nil, {tasks.StateQueued}, {tasks.StateRunning}, {tasks.StateDone}, {tasks.StateFailed}, {tasks.StateCancelled}, {tasks.StateLost},
				{tasks.StateQueued, tasks.StateRunning}, {tasks.StateRunning, tasks.StateFailed}, {tasks.StateDone, tasks.StateCancelled}} {
				want := all
				if states != nil {
					want = nil
					for _, s := range states {
						want = append(want, by[s]...)
					}
					slices.SortFunc(want, tasks.ID.Compare)
				}
				for _, after := range []tasks.ID{{}, all[10], all[len(all)-5]} {
					want := slices.Clone(want)
					want = slices.DeleteFunc(want, func(id tasks.ID) bool { return id.Compare(after) <= 0 })
					for _, limit := range []int{1, 7, 10_000} {
						n := min(limit, len(want))
						if got := idsOf(b.m.List(after, states, limit)); !slices.Equal(got, want[:n]) {
							t.Errorf("%s: List(%v, %d) has %d tasks, want the first %d of %d", when, states, limit, len(got), n, len(want))
						}
						if got := idsOf(b.m.Newest(after, states, limit)); !slices.Equal(got, want[len(want)-n:]) {
							t.Errorf("%s: Newest(%v, %d) has %d tasks, want the last %d of %d", when, states, limit, len(got), n, len(want))
						}
					}
				}
			}
		}
		check("as submitted")
		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Second)
		check("after a restart")
	})
}

// A list reads from the disk what it returns, however many other tasks there are.
func TestListReadsOnlyWhatItReturns(t *testing.T) {
	t.Parallel()
	withJournals(t, 1, byName, func(t *testing.T, b *cluster) {
		failed := b.submit(cmd("fail", tasks.Any())).Tasks()[0].ID
		ids := append([]tasks.ID{failed}, b.submitMany(suite.Size(archive.PageTasks+50, 2000), tasks.Any())...)
		b.awaitFinal(ids)
		c := &readCounter{Journal: b.journal}
		b.m.cfg.Journal = c
		b.m.archive = b.m.newArchive()
		for _, l := range []struct {
			states []tasks.State
			limit  int
			want   int
		}{{nil, 5, 5}, {[]tasks.State{tasks.StateFailed}, 50, 1}, {[]tasks.State{tasks.StateDone}, 5, 5}, {[]tasks.State{tasks.StateLost}, 5, 0}, {[]tasks.State{tasks.StateQueued}, 5, 0}} {
			c.gets = 0
			if rs := b.m.Newest(tasks.ID{}, l.states, l.limit); len(rs) != l.want || c.gets > l.want {
				t.Errorf("Newest(%v, %d) has %d tasks and reads %d values, want %d of both", l.states, l.limit, len(rs), c.gets, l.want)
			}
		}
		c.gets = 0
		if runs := b.m.Runs(5); len(runs) != 5 || c.gets > 20 {
			t.Errorf("Runs(5) has %d runs and reads %d values", len(runs), c.gets)
		}
	})
}

// A journal of a version without an index gets one, and its records are removed with the ends.
func TestIndexOfEarlierVersionIsBuilt(t *testing.T) {
	withJournals(t, 1, byName, func(t *testing.T, b *cluster) {
		b.stopMaster()
		b.change = func(cfg *Config) { cfg.Retain = time.Hour }
		b.restartMaster()
		b.awaitFinal([]tasks.ID{b.submit(cmd("x", tasks.Any())).Tasks()[0].ID})
		id := b.submit(cmd("fail", tasks.Any())).Tasks()[0].ID
		b.awaitFinal([]tasks.ID{id})
		b.journal.Write(func(error) {}, journal.Record{Kind: record.KindFailed, ID: id}, journal.Record{Kind: record.KindIndexed})
		b.killMaster()
		b.restartMaster()
		b.m.syncJournal()
		if rs := b.m.List(tasks.ID{}, []tasks.State{tasks.StateFailed}, 10); len(rs) != 1 || rs[0].ID != id {
			t.Errorf("failed tasks are %v, want %s", idsOf(rs), id)
		}
		time.Sleep(2 * time.Hour)
		b.m.syncJournal()
		if n, m := countRecords(b.journal, record.KindEnd), countRecords(b.journal, record.KindFailed); n != 0 || m != 0 {
			t.Errorf("%d ends and %d marks are left, want none", n, m)
		}
	})
}

func TestResultsHaveCommandLine(t *testing.T) {
	withJournals(t, 0, byName, func(t *testing.T, b *cluster) {
		s := cmd("x", tasks.On("w1"))
		s.Task.Argv = []string{"x", "a b"}
		s.Task.Env = map[string]string{"KEY": "secret"}
		s.Options.Name = "nightly"
		b.add("w1", byName)
		id := b.submit(s).Tasks()[0].ID
		check := func(when string) {
			t.Helper()
			r, err := b.m.Task(id)
			if err != nil {
				t.Fatal(err)
			}
			for _, r := range append(b.m.List(tasks.ID{}, nil, 10), r) {
				if r.Name != "nightly" || r.Line != "x 'a b'" {
					t.Errorf("%s: name %q, line %q", when, r.Name, r.Line)
				}
			}
		}
		check("as submitted")
		b.awaitFinal([]tasks.ID{id})
		check("ended")
		b.killMaster()
		b.restartMaster()
		check("after a restart")
	})
}

func TestPastAttemptsAreListed(t *testing.T) {
	first := true
	r := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if a.N == 1 && first {
			first = false
			return tasks.Outcome{Code: tasks.Exit, Exit: 7, Text: "exit status 7"}
		}
		select {
		case <-time.After(time.Minute):
			return succeeded()
		case <-ctx.Done():
			return stopped(ctx)
		}
	}
	withJournals(t, 2, r, func(t *testing.T, b *cluster) {
		run := b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry, o.RetryWait = 3, time.Second }))
		id := run.Tasks()[0].ID
		time.Sleep(10 * time.Second)
		second := run.Tasks()[0]
		b.kill(second.Worker)
		time.Sleep(10 * time.Second)
		check := func(when string) {
			t.Helper()
			res, err := b.m.Task(id)
			if err != nil || len(res.Past) != 2 {
				t.Fatalf("%s: %v, %d earlier attempts %+v, want 2", when, err, len(res.Past), res.Past)
			}
			if p := res.Past[0]; p.N != 1 || p.Code != tasks.Exit || p.Exit != 7 || p.Worker == "" || p.Started.IsZero() || p.Ended.IsZero() {
				t.Errorf("%s: the first attempt is %+v", when, p)
			}
			if p := res.Past[1]; p.N != second.Attempt || p.Code != tasks.Lost || p.Worker != second.Worker || p.Text == "" {
				t.Errorf("%s: the second attempt is %+v, want one lost on %s", when, p, second.Worker)
			}
		}
		check("while the third runs")
		b.killMaster()
		b.restartMaster()
		time.Sleep(time.Second)
		check("after a restart")
		b.awaitFinal([]tasks.ID{id})
		check("ended")
		b.killMaster()
		b.restartMaster()
		check("ended, after a restart")
	})
}

func TestPastAttemptsAreBounded(t *testing.T) {
	r := func(context.Context, *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Code: tasks.Exit, Exit: 1}
	}
	inBubble(t, 1, r, func(t *testing.T, b *cluster) {
		res := b.wait(b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry, o.RetryWait = 30, 0 })))[0]
		if n := len(res.Past); n != tasks.MaxPast || res.Past[0].N != res.Attempt-tasks.MaxPast || res.Past[n-1].N != res.Attempt-1 {
			t.Errorf("%d earlier attempts of %d", n, res.Attempt)
		}
	})
}

func TestFindIDFindsTasksAndRuns(t *testing.T) {
	withJournals(t, 2, byName, func(t *testing.T, b *cluster) {
		done := b.submit(cmd("x", tasks.All()))
		b.wait(done)
		open := b.submit(cmd("wait", tasks.All()))
		var ids []tasks.ID
		for _, r := range []*Run{done, open} {
			ids = append(ids, r.ID(), r.Tasks()[0].ID, r.Tasks()[1].ID)
		}
		check := func() {
			t.Helper()
			for _, id := range ids {
				e, err := tasks.ParseEnding(id.Short())
				if err != nil {
					t.Fatal(err)
				}
				if found, err := b.m.FindID(e); err != nil || !slices.Equal(found, []tasks.ID{id}) {
					t.Errorf("FindID(%s) = %v, %v, want %s", e, found, err, id)
				}
			}
		}
		check()
		b.killMaster()
		b.restartMaster()
		check()
	})
}

// BenchmarkList lists 50 of a million queued tasks.
func BenchmarkList(b *testing.B) {
	m := newOfflineMaster(b, 1)
	batch, err := m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), MaxBatchLimit)
	if err != nil {
		b.Fatal(err)
	}
	for range MaxBatchLimit {
		if _, err := batch.Add(b.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{"sleep", "99"}}); err != nil {
			b.Fatal(err)
		}
	}
	ending, err := tasks.ParseEnding("aaaaaaaa")
	if err != nil {
		b.Fatal(err)
	}
	for name, list := range map[string]func(){
		"newest":  func() { m.Newest(tasks.ID{}, nil, 50) },
		"oldest":  func() { m.List(tasks.ID{}, nil, 50) },
		"running": func() { m.Newest(tasks.ID{}, []tasks.State{tasks.StateRunning}, 50) },
		"runs":    func() { m.Runs(50) },
		"ending":  func() { m.FindID(ending) },
	} {
		b.Run(fmt.Sprintf("%s/tasks=1000000", name), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				list()
			}
		})
	}
}
