package master

import (
	"context"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

// smallDisk is a runner whose disk fits one task at a time, apart from those named "small".
type smallDisk struct {
	mu      sync.Mutex
	isFull  bool
	started []tasks.ID // by run
}

func (d *smallDisk) run(_ context.Context, a *execution.Attempt) tasks.Outcome {
	if a.Task.Argv[0] == "small" {
		return succeeded()
	}

	d.mu.Lock()
	defer d.mu.Unlock()
	if d.isFull {
		return tasks.Outcome{Code: tasks.Busy, Fault: tasks.FaultStart, Cause: &tasks.Cause{Code: tasks.CauseNoSpace}}
	}

	d.isFull = true
	d.started = append(d.started, a.Run)
	d.mu.Unlock()
	time.Sleep(time.Hour + time.Second)
	d.mu.Lock()
	d.isFull = false
	return succeeded()
}

func TestFreedSpaceGoesToTheTaskThatHasWaitedLongest(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		disk := &smallDisk{}
		b.addWithSetups("w1", disk.run)

		var runs []*Run
		var want []tasks.ID
		for _, target := range []tasks.Target{tasks.Any(), tasks.All(), tasks.Any(), tasks.Any()} {
			runs = append(runs, b.submit(cmd("large", target, func(o *tasks.Options) { o.Attempts = 1 })))
			want = append(want, runs[len(runs)-1].id)
			time.Sleep(time.Second)
		}

		began := time.Now()
		if b.wait(b.submit(cmd("small", tasks.Any()))); time.Since(began) > time.Second {
			t.Errorf("a task that fits waited for %v", time.Since(began))
		}
		for _, r := range runs[1:] {
			if got, _ := b.m.Task(r.Tasks()[0].ID); got.Wait == nil || got.Wait.Code != tasks.WaitSpace {
				t.Errorf("a task that doesn't fit waits for %+v", got.Wait)
			}
		}

		time.Sleep(4*(time.Hour+time.Second) - 3*time.Second) // each task starts as soon as the last has ended
		for i, r := range runs {
			if got := r.Tasks()[0]; got.State != tasks.StateDone {
				t.Errorf("task %d is %s: %s", i, got.State, got.Text)
			}
		}
		if !slices.Equal(disk.started, want) {
			t.Errorf("the tasks started in the order %v, want %v", disk.started, want)
		}
	})
}

func TestTaskThatDoesNotFitGoesToAnotherWorker(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", (&smallDisk{isFull: true}).run)
		run := b.submit(cmd("large", tasks.Any()))
		time.Sleep(time.Minute)

		b.addWithSetups("w2", func(context.Context, *execution.Attempt) tasks.Outcome { return succeeded() })
		if got := b.wait(run)[0]; got.State != tasks.StateDone {
			t.Errorf("the task is %s: %s", got.State, got.Text)
		}
	})
}

func TestLongListDoesNotKeepOthersFromTheDisk(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		disk := &smallDisk{}
		b.addWithSetups("w1", disk.run)

		batch, err := b.m.OpenBatch(tasks.Any(), durableOptions(true), 20)
		if err != nil {
			t.Fatal(err)
		}
		task := cmd("large", tasks.Any()).Task
		for range 10 {
			if _, err := batch.Add(t.Context(), &task); err != nil {
				t.Fatal(err)
			}
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}

		time.Sleep(time.Minute)
		single := b.submit(cmd("large", tasks.Any()))
		time.Sleep(12 * time.Hour)

		if at := slices.Index(disk.started, single.id); len(disk.started) != 11 || at > 6 {
			t.Errorf("%d tasks have started, and the single one as number %d", len(disk.started), at+1)
		}
	})
}

func TestTaskIsOfferedAgainWhenAnotherMastersTaskEnds(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		disk := &smallDisk{}
		b.addWithSetups("w1", disk.run)

		theirs := cmd("large", tasks.Any())
		theirs.Task.Inputs = []tasks.Input{{Name: "data", Content: tasks.Content{Blob: hash('1'), Size: 10 << 20}}}
		if _, err := b.addMaster("o", "10.0.0.101").Submit(t.Context(), theirs); err != nil {
			t.Fatal(err)
		}

		time.Sleep(time.Second)
		mine := b.submit(cmd("large", tasks.Any()))
		time.Sleep(time.Hour + 100*time.Millisecond)

		if got := mine.Tasks()[0]; got.State != tasks.StateRunning {
			t.Errorf("just after the space was freed, the task is %s", got.State)
		}
		time.Sleep(2 * time.Hour)
	})
}

func TestFollowerIsToldWhichJobIsInTheWay(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var server *Run
		b.addWithSetups("w1", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			if a.Task.Argv[0] == "server" {
				<-ctx.Done()
				return succeeded()
			}

			time.Sleep(3 * time.Second) // as for downloading a project, before its size is known
			return tasks.Outcome{Code: tasks.Busy, Fault: tasks.FaultStart, Cause: &tasks.Cause{Code: tasks.CauseNoSpace, Behind: server.id.String()}}
		})

		server = b.submit(cmd("server", tasks.Any(), func(o *tasks.Options) { o.Name = "db" }))
		run, f, err := b.m.SubmitFollowed(t.Context(), cmd("large", tasks.Any()))
		if err != nil {
			t.Fatal(err)
		}
		defer f.Close()
		f.Notify()

		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()

		want := "waiting: waits for disk space on w1, behind job " + server.id.Short() + " (db)"
		for {
			e, err := f.Next(ctx)
			if err != nil {
				t.Errorf("the follower wasn't told %q: %v", want, err)
			}
			if err != nil || e.Text == want {
				break
			}
		}

		run.Cancel(tasks.StopCancel)
		server.Cancel(tasks.StopCancel)
		time.Sleep(time.Minute)
	})
}
