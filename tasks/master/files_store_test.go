package master

import (
	"context"
	"errors"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/master/internal/record"
)

// Files that a durable task names are on disk before it is accepted, and files that it made before it
// has ended. A restart holds both again.
func TestFilesAreOnDiskBeforeTheJournalNamesThem(t *testing.T) {
	in, out := hash('1'), hash('2')
	withJournals(t, 1, func(context.Context, *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "o", Content: tasks.Content{Blob: out, Size: 5}}}}
	}, func(t *testing.T, b *cluster) {
		var mu sync.Mutex
		held, synced := map[string]int{}, map[string]bool{}
		hold := func(n int) func(*tasks.Content) {
			return func(c *tasks.Content) { mu.Lock(); held[c.Blob] += n; mu.Unlock() }
		}
		b.change = func(cfg *Config) {
			contentsOf(cfg).hold, contentsOf(cfg).release = hold(1), hold(-1)
			contentsOf(cfg).fetch = func(_ context.Context, _ string, c *tasks.Content) error { hold(1)(c); return nil }
			contentsOf(cfg).sync = func(c *tasks.Content) error {
				mu.Lock()
				defer mu.Unlock()
				if c.Size == 0 {
					return errors.New("the disk is gone")
				}
				synced[c.Blob] = true
				return nil
			}
		}
		b.killMaster()
		b.restartMaster()
		s := cmd("x", tasks.Any())
		s.Task.Inputs = []tasks.Input{{Name: "i", Content: tasks.Content{Blob: in}}}
		if _, err := b.m.Submit(t.Context(), s); !errors.Is(err, tasks.ErrNotKept) {
			t.Errorf("Submit with a file that cannot be put on disk = %v, want ErrNotKept", err)
		}
		s.Task.Inputs[0].Size = 5
		b.wait(b.submit(s))
		if !synced[in] || !synced[out] || held[in] != 0 || held[out] != 1 {
			t.Errorf("on disk %v, held %v; want both, and the output held", synced, held)
		}
		clear(held)
		b.killMaster()
		b.restartMaster()
		if held[in] != 0 || held[out] != 1 {
			t.Errorf("after a restart %v is held, want the output", held)
		}
	})
}

// The files of a failed attempt are released when the task is retried.
func TestRetryReleasesFiles(t *testing.T) {
	inBubble(t, 1, func(_ context.Context, a *execution.Attempt) tasks.Outcome {
		o := tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "o", Content: tasks.Content{Blob: hash(byte('0' + a.N)), Size: 5}}}}
		if a.N < 3 {
			o.Code, o.Exit = tasks.Exit, 1
		}
		return o
	}, func(t *testing.T, b *cluster) {
		var mu sync.Mutex
		held := map[string]int{}
		count := func(c *tasks.Content, n int) {
			mu.Lock()
			defer mu.Unlock()
			held[c.Blob] += n
		}
		b.change = func(cfg *Config) {
			contentsOf(cfg).fetch = func(_ context.Context, _ string, c *tasks.Content) error { count(c, 1); return nil }
			contentsOf(cfg).release = func(c *tasks.Content) { count(c, -1) }
		}
		b.killMaster()
		b.restartMaster()
		b.wait(b.submit(cmd("x", tasks.Any(), func(o *tasks.Options) { o.Retry = 2 })))
		if held[hash('1')] != 0 || held[hash('2')] != 0 || held[hash('3')] != 1 {
			t.Errorf("held %v, want the file of the last attempt alone", held)
		}
	})
}

// Files that were not fetched yet are gone after a restart of the worker, so the attempt is lost.
func TestFilesAreLostIfWorkerRestartsDuringFetch(t *testing.T) {
	var c startCounter
	writes := func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		o := c.run(time.Second)(ctx, a)
		if a.N == 1 {
			o.Outputs = []tasks.OutputFile{{Name: "o", Content: tasks.Content{Blob: hash('2'), Size: 5}}}
		}
		return o
	}
	withJournals(t, 1, writes, func(t *testing.T, b *cluster) {
		fetched := make(chan struct{})
		b.change = func(cfg *Config) {
			contentsOf(cfg).fetch = func(context.Context, string, *tasks.Content) error {
				<-fetched
				return errors.New("no such blob")
			}
		}
		b.killMaster()
		b.restartMaster()
		id := b.submit(cmd("x", tasks.Any())).Tasks()[0].ID
		time.Sleep(2 * time.Second)
		b.kill("w1")
		b.add("w1", writes)
		b.submit(cmd("y", tasks.Any())) // opens the link again
		time.Sleep(5 * time.Second)
		close(fetched)
		if r := b.awaitFinal([]tasks.ID{id})[0]; r.State != tasks.StateDone || c.of(id) != 2 {
			t.Errorf("%s (%s) after %d starts, want done after another", r.State, r.Text, c.of(id))
		}
	})
}

// making is run, but the task also leaves a file.
func (c *startCounter) making(d time.Duration) runner {
	return func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
		o := c.run(d)(ctx, a)
		o.Outputs = []tasks.OutputFile{{Name: "o", Content: tasks.Content{Blob: hash('2'), Size: 5}}}
		return o
	}
}

// A cancellation that was confirmed while files were fetched survives a restart.
func TestCancelDuringFetchIsOnDisk(t *testing.T) {
	var c startCounter
	writes := c.making(time.Second)
	withJournals(t, 1, writes, func(t *testing.T, b *cluster) {
		b.change = func(cfg *Config) {
			contentsOf(cfg).fetch = func(ctx context.Context, _ string, _ *tasks.Content) error {
				<-ctx.Done()
				return ctx.Err()
			}
		}
		b.killMaster()
		b.restartMaster()
		id := b.submit(cmd("x", tasks.Any())).Tasks()[0].ID
		time.Sleep(2 * time.Second)
		if n, err := b.m.Cancel(id, tasks.StopCancel); n != 1 || err != nil {
			t.Fatalf("Cancel = %d, %v, want 1", n, err)
		}
		b.killMaster()
		b.kill("w1")
		b.restartMaster()
		b.add("w1", writes)
		if r := b.awaitFinal([]tasks.ID{id})[0]; r.State != tasks.StateCancelled || c.of(id) != 1 {
			t.Errorf("%s after %d starts, want cancelled after the first", r.State, c.of(id))
		}
		synctest.Wait()
		if n := countRecords(b.journal, record.KindCancel); n != 0 {
			t.Errorf("the journal has %d cancellations of tasks that have ended", n)
		}
	})
}

// Cancelling a task also cancels the transfer of its files.
func TestCancelEndsFetch(t *testing.T) {
	var c startCounter
	inBubble(t, 1, c.making(time.Second), func(t *testing.T, b *cluster) {
		b.change = func(cfg *Config) {
			contentsOf(cfg).fetch = func(ctx context.Context, _ string, _ *tasks.Content) error {
				<-ctx.Done()
				return ctx.Err()
			}
		}
		b.killMaster()
		b.restartMaster()
		r := b.submit(cmd("x", tasks.Any()))
		time.Sleep(2 * time.Second)
		r.Cancel(tasks.StopInterrupt)
		start := time.Now()
		if got := b.wait(r)[0]; got.State != tasks.StateCancelled || time.Since(start) > 0 {
			t.Errorf("%s (%s) after %v, want cancelled at once", got.State, got.Text, time.Since(start))
		}
	})
}

// The master waits for the files of a dead worker for as long as the attempt has taken. If no other worker can
// repeat the task, it waits until the transfer gives up.
func TestWaitForFilesOfDeadWorker(t *testing.T) {
	const givesUp = 30 * time.Second
	for _, c := range []struct {
		name     string
		runs     time.Duration
		other    bool // another worker exists
		target   tasks.Target
		attempts int
		want     time.Duration
	}{
		{"short task", time.Second, true, tasks.Any(), 3, 2 * time.Second},
		{"longer task", 10 * time.Second, true, tasks.Any(), 3, 20 * time.Second},
		{"long task", time.Hour, true, tasks.Any(), 3, givesUp},
		{"only worker", time.Second, false, tasks.Any(), 3, givesUp},
		{"task for this worker", time.Second, true, tasks.Target{All: true}, 3, givesUp},
		{"last attempt", time.Second, true, tasks.Any(), 1, givesUp},
	} {
		t.Run(c.name, func(t *testing.T) {
			writes := new(startCounter).making(c.runs)
			inBubble(t, 1, writes, func(t *testing.T, b *cluster) {
				var fetches atomic.Int32
				ended := make(chan struct{})
				b.change = func(cfg *Config) {
					contentsOf(cfg).fetch = func(ctx context.Context, _ string, _ *tasks.Content) error {
						if fetches.Add(1) > 1 {
							return nil
						}
						defer close(ended)
						ctx, cancel := context.WithTimeout(ctx, time.Second+givesUp)
						defer cancel()
						<-ctx.Done()
						return ctx.Err()
					}
				}
				b.killMaster()
				b.restartMaster()
				r := b.submit(cmd("x", c.target, func(o *tasks.Options) { o.Attempts = c.attempts }))
				time.Sleep(c.runs + time.Second)
				if c.other {
					b.add("w2", writes)
				}
				b.kill("w1")
				killedAt := time.Now()
				<-ended
				if got := time.Since(killedAt); (got - c.want).Abs() > 2*time.Second {
					t.Errorf("the master waited %v for the files, want about %v", got, c.want)
				}
				if c.want < givesUp {
					if got := b.wait(r)[0]; got.State != tasks.StateDone || fetches.Load() != 2 {
						t.Errorf("%s (%s) after %d fetches, want done after 2", got.State, got.Text, fetches.Load())
					}
				}
			})
		})
	}
}

// A result with files that arrives while the master is closed stays with the worker, and the next start
// fetches the files.
func TestNextStartFetchesFilesAfterClose(t *testing.T) {
	var c startCounter
	writes := c.making(time.Second)
	withJournals(t, 1, writes, func(t *testing.T, b *cluster) {
		var fetches atomic.Int32
		b.change = func(cfg *Config) {
			contentsOf(cfg).fetch = func(ctx context.Context, _ string, _ *tasks.Content) error {
				fetches.Add(1)
				return ctx.Err()
			}
		}
		b.killMaster()
		b.restartMaster()
		id := b.submit(cmd("x", tasks.Any())).Tasks()[0].ID
		time.Sleep(500 * time.Millisecond)
		b.m.Close()
		time.Sleep(time.Second) // the task ends while the link is still there
		if n := fetches.Load(); n != 0 {
			t.Errorf("after Close %d files are fetched", n)
		}
		b.killMaster()
		b.restartMaster()
		if r := b.awaitFinal([]tasks.ID{id})[0]; r.State != tasks.StateDone || c.of(id) != 1 || fetches.Load() != 1 {
			t.Errorf("%s after %d starts and %d fetches, want done after one", r.State, c.of(id), fetches.Load())
		}
	})
}

// However fast tasks end, the number of concurrent fetches per worker, and with it the connections and
// descriptors, is bounded.
func TestFetchesPerWorkerAreBounded(t *testing.T) {
	inBubble(t, 1, func(context.Context, *execution.Attempt) tasks.Outcome {
		return tasks.Outcome{Outputs: []tasks.OutputFile{{Name: "o", Content: tasks.Content{Blob: hash('2'), Size: 5}}}}
	}, func(t *testing.T, b *cluster) {
		var mu sync.Mutex
		now, most := 0, 0
		b.change = func(cfg *Config) {
			contentsOf(cfg).fetch = func(context.Context, string, *tasks.Content) error {
				mu.Lock()
				now++
				most = max(most, now)
				mu.Unlock()
				time.Sleep(time.Minute)
				mu.Lock()
				now--
				mu.Unlock()
				return nil
			}
		}
		b.killMaster()
		b.restartMaster()
		var runs []*Run
		for range 100 {
			runs = append(runs, b.submit(cmd("x", tasks.Any())))
		}
		for _, r := range runs {
			if s := b.wait(r)[0].State; s != tasks.StateDone {
				t.Errorf("a task is %s, want done", s)
			}
		}
		if most != maxFetches {
			t.Errorf("of 100 files %d were fetched at a time, want %d", most, maxFetches)
		}
	})
}

// A full disk does not fail a task whose files have to be fetched. The fetch waits for space until the
// task is cancelled.
func TestFetchWaitsForDiskSpace(t *testing.T) {
	t.Parallel()
	full := errors.New("full")
	for _, c := range []struct {
		name   string
		cancel bool
		want   tasks.State
	}{
		{"until there is some", false, tasks.StateDone},
		{"until it is cancelled", true, tasks.StateCancelled},
	} {
		t.Run(c.name, func(t *testing.T) {
			withJournals(t, 1, func(context.Context, *execution.Attempt) tasks.Outcome {
				return tasks.Outcome{Outputs: []tasks.OutputFile{
					{Name: "o", Content: tasks.Content{Blob: "staged-1", Size: 5}}, {Name: "p", Content: tasks.Content{Blob: "staged-2", Size: 5}},
				}}
			}, func(t *testing.T, b *cluster) {
				begin := time.Now()
				b.change = func(cfg *Config) {
					contentsOf(cfg).full = func(err error) bool { return errors.Is(err, full) }
					contentsOf(cfg).sync = func(*tasks.Content) error { return nil }
					contentsOf(cfg).fetch = func(_ context.Context, _ string, c *tasks.Content) error {
						switch {
						case c.Blob == "staged-2" && time.Since(begin) < time.Hour:
							return full
						case c.Blob != "staged-1" && c.Blob != "staged-2":
							return errors.New("the worker has it by another name")
						}
						c.Blob = hash(c.Blob[len(c.Blob)-1])
						return nil
					}
				}
				b.killMaster()
				b.restartMaster()
				run := b.submit(cmd("x", tasks.Any()))
				time.Sleep(time.Minute)
				if r := run.Tasks()[0]; r.State.Final() {
					t.Fatalf("it is %s, %s, while the disk is full", r.State, r.Text)
				}
				if c.cancel {
					run.Cancel(tasks.StopCancel)
				}
				if r := b.wait(run)[0]; r.State != c.want || c.cancel == (time.Since(begin) >= time.Hour) {
					t.Errorf("it is %s after %v, %s; want %s", r.State, time.Since(begin), r.Text, c.want)
				}
			})
		})
	}
}

// hash returns a valid name of a content, which consists of one digit.
func hash(digit byte) string {
	b := make([]byte, 64)
	for i := range b {
		b[i] = digit
	}
	return string(b)
}
