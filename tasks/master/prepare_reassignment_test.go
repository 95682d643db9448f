package master

import (
	"context"
	"io"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/blob"
	running "github.com/scagent/scagent/tasks/worker"
)

// pacedCache needs a fixed time for each input of withInput, and shows the progress.
type pacedCache struct {
	slowCache
	takes atomic.Int64 // a time.Duration
	began sync.Map     // by hash
}

func (c *pacedCache) Arrived(hash string) int64 {
	began, ok := c.began.Load(hash)
	if !ok {
		return 0
	}
	return int64(10 << 20 * float64(time.Since(began.(time.Time))) / float64(c.takes.Load()))
}

func (c *pacedCache) open(ctx context.Context, _ string, content *tasks.Content, _ blob.Kin) (io.ReadCloser, error) {
	if !c.Has(content.Blob) {
		c.began.Store(content.Blob, time.Now())
		defer c.began.Delete(content.Blob)

		select {
		case <-time.After(time.Duration(c.takes.Load())):
			c.blobs.Store(content.Blob, true)
		case <-ctx.Done():
			return nil, context.Cause(ctx)
		}
	}
	return io.NopCloser(strings.NewReader("")), nil
}

// addPaced adds a worker with one slot, on which an input takes a time.
func (b *cluster) addPaced(name string, takes time.Duration, r runner) *pacedCache {
	c := new(pacedCache)
	c.takes.Store(int64(takes))
	b.addWithCache(name, r, func(cfg *running.Config) {
		cfg.Cache = c
		cfg.Open = c.open
	})
	return c
}

// readThen returns a runner that opens the first input, counts its start, and then runs for a time.
func readThen(runs time.Duration, starts *atomic.Int32) runner {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		if _, err := a.Open(ctx, &a.Task.Inputs[0].Content); err != nil {
			return tasks.Outcome{Code: tasks.Cancelled, Text: err.Error()}
		}

		starts.Add(1)
		select {
		case <-time.After(runs):
			return succeeded()
		case <-ctx.Done():
			return tasks.Outcome{Code: tasks.Timeout}
		}
	}
}

func TestInputsAreAPhaseOutsideTheTimeout(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addPaced("w1", 100*time.Second, readThen(time.Hour, new(atomic.Int32)))
		s := withInput('1')
		s.Task.Inputs = append(s.Task.Inputs, tasks.Input{Name: "unread", Content: withInput('2').Task.Inputs[0].Content})
		s.Options.Timeout = time.Minute
		id := b.submit(s).ID()

		check := func(phase tasks.Phase, waits string) {
			t.Helper()
			_, rs, err := b.m.Overview(id)
			if err != nil {
				t.Fatal(err)
			}
			if r := rs[0]; r.State != tasks.StateRunning || r.Phase != phase || r.Waits != waits {
				t.Errorf("the task is %s in the phase %q, and waits %q; want running, %q, %q", r.State, r.Phase, r.Waits, phase, waits)
			}
		}

		time.Sleep(20500 * time.Millisecond)
		check(tasks.PhaseInputs, "w1 receives inputs, 2.1 of 21.0 MB, 20 s")

		b.killMaster()
		b.restartMaster()
		time.Sleep(50 * time.Second)
		check(tasks.PhaseInputs, "w1 receives inputs, 7.4 of 21.0 MB, 70 s")

		time.Sleep(30 * time.Second)
		check("", "")

		r := b.wait(b.runByID(id))[0]
		if ran := r.Finished.Sub(r.Started); r.Code != tasks.Timeout || ran != time.Minute {
			t.Errorf("the task ended with %v after %v, want a timeout after 1m", r.Code, ran)
		}
	})
}

func TestTaskMovesOnlyToWorkerThatStartsItSooner(t *testing.T) {
	for _, c := range []struct {
		name   string
		w1, w2 time.Duration // for an input
		before byte          // the input of an earlier task on w2; 0: it has had none
		worker string
		moves  int
	}{
		{"holder", 50 * time.Second, 30 * time.Second, '1', "w2", 1},
		{"faster link", 40 * time.Second, time.Second, '2', "w2", 1},
		{"similar link", 5 * time.Minute, 2 * time.Minute, '2', "w1", 0},
		{"unknown link and short transfer", 40 * time.Second, time.Second, 0, "w1", 0},
		{"unknown link and long transfer", 5 * time.Minute, time.Second, 0, "w2", 1},
		{"unknown link is as slow", 5 * time.Minute, 5 * time.Minute, 0, "w2", 1},
		{"unknown link is slower", 5 * time.Minute, time.Hour, 0, "w1", 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
				var starts atomic.Int32
				b.addPaced("w1", c.w1, readThen(time.Second, &starts))
				s := withInput('1')
				s.Options.Attempts = 1
				run := b.submit(s)
				time.Sleep(time.Second)

				b.addPaced("w2", c.w2, readThen(time.Second, &starts))
				if c.before != 0 {
					b.wait(b.submit(withInput(c.before)))
					starts.Add(-1)
				}

				r := b.wait(run)[0]
				if r.State != tasks.StateDone || r.Worker != c.worker || len(r.Past) != c.moves {
					t.Errorf("the task is %s on %s after %+v; want done on %s after %d moves", r.State, r.Worker, r.Past, c.worker, c.moves)
				}
				if n := starts.Load(); n != 1 {
					t.Errorf("the program started %d times, want once", n)
				}
			})
		})
	}
}

func TestMovesOfATaskAreBounded(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		// The master takes both workers for holders, but they have lost the input.
		for _, name := range []string{"w1", "w2"} {
			c := b.addPaced(name, time.Minute, readAndWork)
			s := withInput('1')
			s.Target = tasks.On(name)
			b.wait(b.submit(s))
			c.Evict(hash('1'))
		}

		r := b.wait(b.submit(withInput('1')))[0]
		if r.State != tasks.StateDone || len(r.Past) == 0 || len(r.Past) > 3 {
			t.Errorf("the task is %s after %d moves, want done after 1 to 3", r.State, len(r.Past))
		}
	})
}

func TestMoveRespectsTheTarget(t *testing.T) {
	preferred := tasks.Any()
	preferred.Prefer = `name == "w1"`

	for _, target := range []tasks.Target{tasks.On("w1"), preferred} {
		inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
			b.addPaced("w1", 5*time.Minute, readAndWork)
			b.addPaced("w2", time.Second, readAndWork)
			s := withInput('1')
			s.Target = target

			if r := b.wait(b.submit(s))[0]; r.Worker != "w1" || r.Attempt != 1 {
				t.Errorf("the task ended on %s in attempt %d, want w1 and 1", r.Worker, r.Attempt)
			}
		})
	}
}

func TestLateMoveLeavesProgramRunning(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addPaced("w1", 10*time.Second, readThen(time.Minute, new(atomic.Int32)))
		s := withInput('1')
		s.Task.Inputs = append(s.Task.Inputs, tasks.Input{Name: "unread", Content: withInput('2').Task.Inputs[0].Content})
		run := b.submit(s)
		time.Sleep(10100 * time.Millisecond) // the worker has not reported the end of the phase yet

		b.m.mu.Lock()
		a := run.tasks[0].open
		a.worker().link.SendMove(a.key())
		b.m.mu.Unlock()

		if r := b.wait(run)[0]; r.State != tasks.StateDone || r.Attempt != 1 {
			t.Errorf("the task is %s in attempt %d, want done in the first", r.State, r.Attempt)
		}
	})
}

func TestTaskLeavesHangingSetupForReadyWorker(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			a.Entering(tasks.PhaseSetup)
			return prepareAndRun(time.Hour, 0)(ctx, a)
		})
		run := b.submit(withSetup("make", tasks.Any()))
		time.Sleep(time.Second)
		b.addWithSetups("w2", prepareAndRun(time.Second, 0))

		time.Sleep(time.Minute)
		if _, rs, _ := b.m.Overview(run.ID()); rs[0].Worker != "w1" || rs[0].Phase != tasks.PhaseSetup {
			t.Errorf("without a ready worker, the task is on %s in the phase %q; want w1 and setup", rs[0].Worker, rs[0].Phase)
		}

		b.submit(withSetup("make", tasks.On("w2")))
		if r := b.wait(run)[0]; r.Worker != "w2" || !r.Past[0].Cause.Is(tasks.CauseMoved) {
			t.Errorf("the task ended on %s after %+v, want a move to w2", r.Worker, r.Past)
		}
	})
}

func TestInputsDuringAStepAreTheirOwnPhase(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		c := new(slowCache)
		r := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			a.Entering(tasks.PhaseSetup)
			a.Preparing("copies the files of the setup")
			return readAndWork(ctx, a)
		}
		info := b.add("w1", r, func(cfg *running.Config) { cfg.Cache, cfg.Open = c, c.open }).info()
		info.Setups = true
		b.m.Update(info)

		s := withInput('1')
		s.Task.Setup = &tasks.Setup{Line: "make"}
		run := b.submit(s)
		for _, want := range []tasks.Phase{tasks.PhaseInputs, tasks.PhaseSetup} {
			time.Sleep(700 * time.Millisecond)
			if _, rs, _ := b.m.Overview(run.ID()); rs[0].Phase != want {
				t.Errorf("the phase is %q, want %q", rs[0].Phase, want)
			}
		}
		b.wait(run)
	})
}

func TestFunctionGetsWholeTimeoutAfterItsArguments(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addPaced("w1", 5*time.Minute, func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			_, err := a.Open(ctx, a.Task.Content)
			if deadline, _ := ctx.Deadline(); err != nil || time.Until(deadline) != time.Minute {
				t.Errorf("Open = %v, and %v are left; want nil and 1m", err, time.Until(deadline))
			}

			<-ctx.Done()
			if ctx.Err() != context.DeadlineExceeded {
				t.Errorf("the context ended with %v, want its deadline", ctx.Err())
			}
			return succeeded()
		})

		s := withInput('1')
		s.Task = tasks.Task{Kind: tasks.Function, Name: "f", Content: &s.Task.Inputs[0].Content}
		s.Options.Timeout = time.Minute
		if r := b.wait(b.submit(s))[0]; r.State != tasks.StateDone {
			t.Errorf("the task is %s: %s", r.State, r.Text)
		}
	})
}
