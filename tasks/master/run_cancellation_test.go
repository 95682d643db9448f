package master

import (
	"context"
	"testing"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
)

const (
	testGrace    = 30 * time.Second
	savingTime   = 20 * time.Second // of savesState
	transferTime = 4 * time.Second  // of its file
)

// savesState waits for a stop, and then takes some time to save a file.
func savesState(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	o := stopped(ctx)
	if ctx.Err() == context.DeadlineExceeded {
		o.Code = tasks.Timeout
	}

	select {
	case <-time.After(savingTime):
		o.Outputs = []tasks.OutputFile{{Name: "state", Content: tasks.Content{Blob: hash('2'), Size: 5}}}
	case <-a.Kill:
	}
	return o
}

// startSaving starts a task of savesState, and returns when it has run for two seconds.
func (b *cluster) startSaving(change func(*tasks.Options)) tasks.ID {
	b.change = func(cfg *Config) {
		contentsOf(cfg).fetch = func(ctx context.Context, _ string, _ *tasks.Content) error {
			select {
			case <-time.After(transferTime):
				return nil
			case <-ctx.Done():
				return ctx.Err()
			}
		}
	}
	b.killMaster()
	b.restartMaster()

	s := cmd("train", tasks.Any(), change)
	s.Options.Grace = testGrace
	s.Task.Outputs = []string{"state"}
	id := b.submit(s).Tasks()[0].ID

	time.Sleep(2 * time.Second)
	return id
}

func (b *cluster) cancel(id tasks.ID, reason tasks.StopReason) {
	b.t.Helper()
	if n, err := b.m.Cancel(id, reason); n != 1 || err != nil {
		b.t.Fatalf("Cancel = %d, %v, want 1", n, err)
	}
}

func TestStoppedTaskKeepsGraceAndReturnsSavedFiles(t *testing.T) {
	t.Parallel()
	stops := map[string]func(*tasks.Options){
		"cancelled":              func(*tasks.Options) {},
		"cancelled at most once": func(o *tasks.Options) { o.Attempts = 1 },
		"timed out":              func(o *tasks.Options) { o.Timeout = time.Second },
	}
	events := map[string]func(*cluster, tasks.ID){
		"cancel": func(b *cluster, id tasks.ID) { b.cancel(id, tasks.StopCancel) },
		"cancel during the transfer": func(b *cluster, id tasks.ID) {
			time.Sleep(savingTime)
			b.cancel(id, tasks.StopInterrupt)
		},
		"restart of the master": func(b *cluster, _ tasks.ID) {
			b.killMaster()
			time.Sleep(10 * time.Second)
			b.restartMaster()
		},
		"broken link": func(b *cluster, _ tasks.ID) {
			b.net.Cut(masterHost, b.workers["w1"].ip)
			time.Sleep(15 * time.Second)
			b.net.Heal(masterHost, b.workers["w1"].ip)
		},
		"stopping worker": func(b *cluster, _ tasks.ID) {
			w := b.workers["w1"].w
			ctx, cancel := context.WithTimeout(context.Background(), w.LongestGrace())
			defer cancel()
			if err := w.Stop(ctx); err != nil {
				b.t.Errorf("Stop = %v", err)
			}
			if n := w.Outcomes(); n != 0 {
				b.t.Errorf("Stop has returned before the master had %d outcomes", n)
			}
		},
	}

	for stop, change := range stops {
		for event, happen := range events {
			t.Run(stop+", then "+event, func(t *testing.T) {
				withJournals(t, 1, savesState, func(t *testing.T, b *cluster) {
					id := b.startSaving(change)
					if stop != "timed out" {
						b.cancel(id, tasks.StopCancel)
					}
					time.Sleep(time.Second)

					happen(b, id)

					if r := b.awaitFinal([]tasks.ID{id})[0]; len(r.Outputs) != 1 || r.Attempt != 1 {
						t.Errorf("attempt %d is %s (%s) with %d files, want the first with its state", r.Attempt, r.State, r.Text, len(r.Outputs))
					}
				})
			})
		}
	}
}

func TestKillEndsGraceThroughLaterCancel(t *testing.T) {
	withJournals(t, 1, savesState, func(t *testing.T, b *cluster) {
		id := b.startSaving(func(*tasks.Options) {})
		b.cancel(id, tasks.StopCancel)
		b.killMaster()
		b.net.Cut(masterHost, b.workers["w1"].ip)
		b.restartMaster()

		b.cancel(id, tasks.StopKill)
		b.cancel(id, tasks.StopCancel)
		b.net.Heal(masterHost, b.workers["w1"].ip)

		if r := b.awaitFinal([]tasks.ID{id})[0]; r.State != tasks.StateCancelled || len(r.Outputs) != 0 {
			t.Errorf("%s with %d files, want cancelled without any", r.State, len(r.Outputs))
		}
	})
}

func TestWaitForSavedFilesOfAbsentWorkerEnds(t *testing.T) {
	withJournals(t, 1, savesState, func(t *testing.T, b *cluster) {
		id := b.startSaving(func(*tasks.Options) {})
		b.cancel(id, tasks.StopCancel)
		b.net.Cut(masterHost, b.workers["w1"].ip)
		start := time.Now()

		r := b.awaitFinal([]tasks.ID{id})[0]

		took := r.FinishedAt.Sub(start)
		if r.State != tasks.StateCancelled || took < testGrace || took > testGrace+2*reconnectTime {
			t.Errorf("%s after %v, want cancelled soon after the grace", r.State, took)
		}
	})
}

func TestTaskThatStoppingWorkerEndsForGoodReturnsSavedFiles(t *testing.T) {
	for name, attempts := range map[string]int{"at most once": 1, "cancelled meanwhile": 3} {
		t.Run(name, func(t *testing.T) {
			withJournals(t, 1, savesState, func(t *testing.T, b *cluster) {
				id := b.startSaving(func(o *tasks.Options) { o.Attempts = attempts })
				go b.workers["w1"].w.Stop(t.Context())
				time.Sleep(time.Second)
				if attempts > 1 {
					b.cancel(id, tasks.StopCancel)
				}

				if r := b.awaitFinal([]tasks.ID{id})[0]; len(r.Outputs) != 1 {
					t.Errorf("%s (%s) with %d files, want its state", r.State, r.Text, len(r.Outputs))
				}
			})
		})
	}
}
