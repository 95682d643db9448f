package master

import (
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
)

func TestRunsReturnsSummaries(t *testing.T) {
	withJournals(t, 2, byName, func(t *testing.T, b *cluster) {
		name := func(o *tasks.Options) { o.Name = "both" }
		b.wait(b.submit(cmd("fail", tasks.All(), name)))
		b.wait(b.submit(cmd("x", tasks.Any())))
		batch, err := b.m.OpenBatch(tasks.Any(), tasks.DefaultOptions(), 100)
		if err != nil {
			t.Fatal(err)
		}
		for _, input := range []string{"x", "fail", "x", "x", "wait", "wait", "wait", "wait", "wait"} {
			if _, err := batch.Add(t.Context(), &tasks.Task{Kind: tasks.Command, Argv: []string{input, "-v"}, InputText: input}); err != nil {
				t.Fatal(err)
			}
		}
		time.Sleep(time.Second)
		last := b.submit(cmd("x", tasks.On("w1")))

		runs := b.m.Runs(10)
		if len(runs) != 4 {
			t.Fatalf("%d runs, want 4: %+v", len(runs), runs)
		}
		all := runs[0]
		if all.Name != "both" || all.Line != "fail" || all.Counts != (Counts{Failed: 2}) || all.Open() || all.StartedAt.IsZero() || all.FinishedAt.IsZero() {
			t.Errorf("the run on all is %+v", all)
		}
		if one := runs[1]; one.Only == nil || one.Only.State != tasks.StateDone || one.Only.Line != "x" {
			t.Errorf("the run of one task is %+v", one)
		}
		if s := runs[2]; s.Run != batch.ID() || s.Line != "x -v" || !s.Growing || s.Counts != (Counts{Done: 3, Failed: 1, Running: 4, Queued: 1}) || s.Waits == "" {
			t.Errorf("the batch is %+v", s)
		}
		if one := runs[3]; one.Run != last.ID() || !one.Open() || one.Only == nil || one.Only.Waits == "" {
			t.Errorf("the run that waits is %+v, %+v", one, one.Only)
		}
		if few := b.m.Runs(3); len(few) != 3 || few[0].Run != runs[1].Run {
			t.Errorf("Runs(3) = %+v, want the two runs that have not ended and the last ended one", few)
		}
		s, rs, err := b.m.Overview(batch.ID())
		if err != nil || s.Tasks() != 9 || len(rs) != 9 || rs[1].State != tasks.StateFailed || rs[1].Input != "fail" {
			t.Errorf("Overview = %+v, %d tasks, %v", s, len(rs), err)
		}
		batch.Cancel(tasks.StopCancel)

		b.killMaster()
		b.restartMaster()
		if again := b.m.Runs(10); len(again) != 3 || again[0].Counts != all.Counts || again[0].Line != all.Line || again[0].Name != all.Name || !again[0].FinishedAt.Equal(all.FinishedAt) {
			t.Errorf("after a restart: %+v", again)
		}
	})
}
