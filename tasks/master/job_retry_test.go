package master

import (
	"errors"
	"maps"
	"slices"
	"testing"

	"github.com/scagent/scagent/tasks"
)

func TestBeforeContinuesNewest(t *testing.T) {
	withJournals(t, 1, byName, func(t *testing.T, b *cluster) {
		var all []tasks.ID
		for i := range 20 {
			what := "x"
			if i%5 == 0 {
				what = "fail"
			}
			all = append(all, b.submit(cmd(what, tasks.Any())).Tasks()[0].ID)
		}
		b.awaitFinal(all)
		for range 2 {
			all = append(all, b.submit(cmd("wait", tasks.Any())).Tasks()[0].ID)
		}
		for _, states := range [][]tasks.State{nil, {tasks.StateFailed}, {tasks.StateDone, tasks.StateQueued, tasks.StateRunning}} {
			want := idsOf(b.m.List(tasks.ID{}, states, 100))
			var got []tasks.ID
			for before := (tasks.ID{}); ; before = got[0] {
				page := idsOf(b.m.Before(before, states, 3))
				if len(page) == 0 {
					break
				}
				got = append(page, got...)
			}
			if !slices.Equal(got, want) {
				t.Errorf("pages of %v have %d tasks, want the %d of List in its order", states, len(got), len(want))
			}
		}
	})
}

func TestRepeatSelectsUnsuccessfulTasks(t *testing.T) {
	withJournals(t, 3, byName, func(t *testing.T, b *cluster) {
		s := cmd("fail", tasks.All(), func(o *tasks.Options) { o.Name, o.Expect = "all", 3 })
		s.Task.Env = map[string]string{"A": "b"}
		run := b.submit(s)
		rs := b.wait(run)
		again, err := b.m.Repeat(run.ID())
		if err != nil || len(again.Target.On) != 3 || again.Target.All || again.Options.Name != "all" || again.Options.Expect != 0 || !maps.Equal(again.Task.Env, s.Task.Env) {
			t.Errorf("Repeat of a run = %+v, %v; want the same task on the three workers", again, err)
		}
		again, err = b.m.Repeat(rs[1].ID)
		if err != nil || !slices.Equal(again.Target.On, []string{rs[1].WorkerID}) {
			t.Errorf("Repeat of a task on %s = %+v, %v; want it there alone", rs[1].WorkerID, again.Target, err)
		}
		if rs := b.wait(b.submit(again)); len(rs) != 1 || rs[0].WorkerID != again.Target.On[0] {
			t.Errorf("the repeated task has the results %+v", rs)
		}
		any := b.submit(cmd("x", tasks.Any()))
		b.wait(any)
		if again, err := b.m.Repeat(any.ID()); err != nil || !again.Target.One() {
			t.Errorf("Repeat of a task for any worker = %+v, %v; want any", again.Target, err)
		}
		some := cmd("x", tasks.Target{N: 2})
		two := b.submit(some)
		b.wait(two)
		if again, err := b.m.Repeat(two.ID()); err != nil || again.Target.N != 2 {
			t.Errorf("Repeat of a run on 2 workers = %+v, %v; want 2", again.Target, err)
		}
		if _, err := b.m.Repeat(tasks.ID{1}); !errors.Is(err, tasks.ErrUnknown) {
			t.Errorf("Repeat of an unknown id = %v, want ErrUnknown", err)
		}
		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 10)
		if err != nil {
			t.Fatal(err)
		}
		task := cmd("x", tasks.Any()).Task
		if _, err := batch.Add(t.Context(), &task); err != nil {
			t.Fatal(err)
		}
		batch.Seal()
		for range batch.Results(t.Context()) {
		}
		if _, err := b.m.Repeat(batch.ID()); !errors.Is(err, ErrNoSubmission) {
			t.Errorf("Repeat of a batch = %v, want ErrNoSubmission", err)
		}
	})
}
