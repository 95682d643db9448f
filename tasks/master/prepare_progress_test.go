package master

import (
	"context"
	"errors"
	"reflect"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/dispatch"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// addWithSetups adds a worker that runs setups. change may alter what the master knows of it.
func (b *cluster) addWithSetups(name string, r runner, change ...func(*dispatch.Worker)) {
	info := b.add(name, r).info()
	info.Setups = true
	for _, f := range change {
		f(&info)
	}
	b.m.Update(info)
}

// withSetup returns a submission of a command with a setup.
func withSetup(line string, target tasks.Target, change ...func(*tasks.Options)) tasks.Submission {
	s := cmd("work", target, change...)
	s.Task.Setup = &tasks.Setup{Line: line}
	return s
}

// prepareAndRun returns a runner whose setup and program take the given times.
func prepareAndRun(setup, program time.Duration) runner {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		for _, part := range []struct {
			step string
			took time.Duration
		}{{"sets up", setup}, {"", program}} {
			a.Preparing(part.step)
			select {
			case <-time.After(part.took):
			case <-ctx.Done():
				return tasks.Outcome{Code: tasks.Timeout, Text: context.Cause(ctx).Error()}
			}
		}
		return succeeded()
	}
}

func withinAMinute(o *tasks.Options) { o.Timeout = time.Minute }

func TestTimeoutStartsAfterPreparation(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			if a.Timeout != time.Minute {
				t.Errorf("Attempt.Timeout = %v, want 1m", a.Timeout)
			}
			return prepareAndRun(90*time.Second, time.Hour)(ctx, a)
		})

		start := time.Now()
		r := b.wait(b.submit(withSetup("make", tasks.Any(), withinAMinute)))[0]

		if took := time.Since(start).Round(time.Second); r.Text != "timed out after 1m0s" || took != 150*time.Second {
			t.Errorf("the task ended with %q after %v, want its timeout after 2m30s", r.Text, took)
		}
	})
}

func TestPreparationDoesNotPostponeDeadline(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", prepareAndRun(10*time.Minute, 0))
		s := withSetup("make", tasks.Any())
		s.Deadline = time.Now().Add(time.Minute)

		r := b.wait(b.submit(s))[0]

		if late := time.Since(s.Deadline); r.Code != tasks.Timeout || late > time.Second {
			t.Errorf("the task ended with %v, %v after its deadline; want a timeout at the deadline", r.Code, late)
		}
	})
}

func TestPreparationIsReasonForWaiting(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", prepareAndRun(time.Minute, time.Minute))
		id := b.submit(withSetup("make", tasks.Any())).ID()
		check := func(want string, preparing int) {
			t.Helper()
			synctest.Wait()
			s, rs, err := b.m.Overview(id)
			if err != nil || s.Waits != want || rs[0].Waits != want || s.Preparing != preparing {
				t.Errorf("Overview = %+v, %+v, %v; want the reason %q", s, rs, err, want)
			}
		}

		time.Sleep(20500 * time.Millisecond)
		check("w1 sets up, 20 s", 1)

		// The worker repeats the step on the next link.
		b.killMaster()
		b.restartMaster()
		time.Sleep(20 * time.Second)
		check("w1 sets up, 40 s", 1)

		time.Sleep(30 * time.Second)
		check("", 0)
	})
}

func TestFollowersGetNoticesAboutPreparation(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", prepareAndRun(2500*time.Millisecond, 5*time.Second))

		got := b.followSetups(2, "make")

		var want []string
		for _, text := range []string{"w1 sets up, 1 s", "w1 sets up, 2 s", ""} {
			want = append(want, phrase.PreparingText+text)
		}
		if !slices.Equal(got.notices, want) {
			t.Errorf("the notices are %q, want %q", got.notices, want)
		}
	})
}

// followed is what the follower of a batch has received.
type followed struct {
	notices []string
	output  string
	results []*tasks.Result
}

// followSetups runs a batch of n tasks with a setup. It adds the tasks while it follows them.
func (b *cluster) followSetups(n int, line string, change ...func(*tasks.Options)) followed {
	s := withSetup(line, tasks.Any(), change...)
	return b.followCopies(n, &s)
}

// followCopies runs a batch of n copies of a task.
func (b *cluster) followCopies(n int, s *tasks.Submission) (got followed) {
	b.t.Helper()
	batch, f, err := b.m.OpenBatchFollowed(s.Target, s.Options, 100)
	if err != nil {
		b.t.Fatal(err)
	}
	defer f.Close()
	f.Notify()

	ctx, cancel := context.WithTimeout(b.t.Context(), time.Hour)
	defer cancel()
	go func() {
		defer batch.Seal()
		for range n {
			if _, err := batch.Add(ctx, &s.Task); err != nil {
				b.t.Error(err)
				return
			}
		}
	}()

	for {
		e, err := f.Next(ctx)
		switch {
		case err != nil && len(got.results) != n:
			b.t.Fatalf("%d of %d tasks have ended: %v", len(got.results), n, err)
		case err != nil:
			return got
		case e.Type == EventNotice:
			got.notices = append(got.notices, e.Text)
		case e.Type == EventOutput:
			got.output += string(e.Output)
		case e.Type == EventResult:
			got.results = append(got.results, e.Result)
		}
	}
}

func TestTaskDoesNotTimeOutWhileAbsentWorkerPrepares(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", prepareAndRun(3*time.Minute, time.Second))
		run := b.submit(withSetup("make", tasks.Any(), withinAMinute))
		time.Sleep(time.Second)

		b.net.Cut(masterHost, b.workers["w1"].ip)
		time.Sleep(2 * time.Minute)
		b.net.HealAll()

		if r := b.wait(run)[0]; r.State != tasks.StateDone {
			t.Errorf("the task ended with %q, want that it is done", r.Text)
		}
	})
}

func TestWorkersMatchBySetupAndImage(t *testing.T) {
	const onlyImages = "restricted to images (add -image)"
	setup := &tasks.Setup{Line: "make"}
	layer := tasks.Content{Blob: strings.Repeat("a", 64), Size: 1}
	image := &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{
		{Platform: "linux/amd64", Layers: []tasks.Content{layer}},
		{Platform: "linux/arm64", Layers: []tasks.Content{layer}},
	}}

	for name, c := range map[string]struct {
		setup  *tasks.Setup
		image  *tasks.Image
		worker dispatch.Worker
		want   string // empty: it matches
	}{
		"setup":             {setup, nil, dispatch.Worker{Setups: true}, ""},
		"second variant":    {setup, image, dispatch.Worker{Setups: true, Images: "linux/arm64", OnlyImages: true}, ""},
		"no namespaces":     {nil, image, dispatch.Worker{Setups: true, NoImages: "no namespaces"}, "not running images (no namespaces)"},
		"other platform":    {nil, image, dispatch.Worker{Images: "linux/arm"}, "on linux/arm (the image is for linux/amd64, linux/arm64)"},
		"only images":       {setup, nil, dispatch.Worker{Setups: true, Images: "linux/amd64", OnlyImages: true}, onlyImages},
		"plain, only image": {nil, nil, dispatch.Worker{Images: "linux/amd64", OnlyImages: true}, onlyImages},
	} {
		t.Run(name, func(t *testing.T) {
			inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
				b.addWithSetups("w1", nil, func(w *dispatch.Worker) {
					w.Setups = c.worker.Setups
					w.Images = c.worker.Images
					w.NoImages = c.worker.NoImages
					w.OnlyImages = c.worker.OnlyImages
				})
				s := cmd("work", tasks.Any())
				s.Task.Setup = c.setup
				s.Task.Image = c.image
				s.Needs = []string{"python3"} // which the host lacks

				choices, err := b.m.DryRun(t.Context(), s)

				if c.want == "" && err != nil {
					t.Errorf("DryRun: %v, want a match", err)
				}
				said := "the only worker is " + c.want
				if c.want == onlyImages {
					said = "the only worker runs tasks only in images (add -image)"
				}
				refused := errors.Is(err, tasks.ErrNoMatch) && strings.Contains(err.Error(), said)
				if c.want != "" && (!refused || choices[0].Why != c.want) {
					t.Errorf("DryRun = %q, %v; want %q", choices[0].Why, err, c.want)
				}
			})
		})
	}
}

func TestBatchWithSetupSkipsOlderWorkers(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithSetups("w1", prepareAndRun(0, time.Second))
		b.add("w2", prepareAndRun(0, time.Second))
		b.addWithSetups("w3", prepareAndRun(0, time.Second), func(w *dispatch.Worker) { *w = dispatch.Worker{ID: w.ID, Name: w.Name, Slots: 2, Available: true} })

		for _, r := range b.followSetups(10, "make").results {
			if r.Worker != "w1" {
				t.Errorf("a task ran on %s, want w1", r.Worker)
			}
		}
	})
}

func TestIdleWorkerWithEnvironmentIsPreferred(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		for _, name := range []string{"w1", "w2", "w3", "w4"} {
			b.addWithSetups(name, prepareAndRun(0, time.Second))
		}
		b.wait(b.submit(withSetup("make a", tasks.On("w2"))))
		b.wait(b.submit(withSetup("make b", tasks.On("w3"))))

		for range 10 {
			if r := b.wait(b.submit(withSetup("make a", tasks.Any())))[0]; r.Worker != "w2" {
				t.Fatalf("the task ran on %s, want w2", r.Worker)
			}
		}

		// Tasks do not wait for its slots.
		there := 0
		for _, r := range b.followSetups(4, "make b").results {
			if r.Worker == "w3" {
				there++
			}
		}
		if there != 2 {
			t.Errorf("%d of 4 tasks ran on w3, want one in each of its 2 slots", there)
		}
	})
}

func TestStoredBatchKeepsEnvironmentAndHoldsLayers(t *testing.T) {
	withJournals(t, 0, nil, func(t *testing.T, b *cluster) {
		s := withSetup("make", tasks.Any(), func(o *tasks.Options) {
			o.Durable = true
			o.Detached = true
		})
		layer := tasks.Content{Blob: strings.Repeat("a", 64), Size: 1}
		s.Task.Image = &tasks.Image{Name: "app", Variants: []tasks.ImageVariant{{Platform: "linux/amd64", Layers: []tasks.Content{layer}}}}

		batch, err := b.m.OpenBatch(s.Target, s.Options, 0)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := batch.Add(t.Context(), &s.Task); err != nil {
			t.Fatal(err)
		}
		if err := batch.Commit(); err != nil {
			t.Fatal(err)
		}

		var holds atomic.Int32
		b.change = func(cfg *Config) {
			contents := contentsOf(cfg)
			contents.hold = func(*tasks.Content) { holds.Add(1) }
			contents.release = func(*tasks.Content) { holds.Add(-1) }
		}
		b.killMaster()
		b.restartMaster()

		ran := make(chan struct{})
		b.addWithSetups("w1", func(_ context.Context, a *execution.Attempt) tasks.Outcome {
			defer close(ran)
			isSame := reflect.DeepEqual(a.Task.Setup, s.Task.Setup) && reflect.DeepEqual(a.Task.Image, s.Task.Image)
			if !isSame || holds.Load() < 1 {
				t.Errorf("the task has %+v and %+v, and %d holds on its layer", a.Task.Setup, a.Task.Image, holds.Load())
			}
			return succeeded()
		}, func(w *dispatch.Worker) { w.Images = "linux/amd64" })

		select {
		case <-ran:
		case <-time.After(time.Hour):
			t.Error("the task has not run")
		}
	})
}
