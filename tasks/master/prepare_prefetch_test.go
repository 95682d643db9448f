package master

import (
	"context"
	"errors"
	"fmt"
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

// slowCache is the store of a worker, in which each download takes a second.
type slowCache struct{ blobs sync.Map }

func (c *slowCache) Has(hash string) bool {
	_, has := c.blobs.Load(hash)
	return has
}

func (c *slowCache) Arrived(string) int64 { return 0 }
func (c *slowCache) Evict(hash string)    { c.blobs.Delete(hash) }
func (c *slowCache) Settle()              {}
func (c *slowCache) Limit() int64         { return 1 << 40 }
func (c *slowCache) FreeBytes() int64     { return 1 << 40 }

func (c *slowCache) open(_ context.Context, _ string, content *tasks.Content, _ blob.Kin) (io.ReadCloser, error) {
	if !c.Has(content.Blob) {
		time.Sleep(time.Second)
		c.blobs.Store(content.Blob, true)
	}
	return io.NopCloser(strings.NewReader("")), nil
}

// addWithCache adds a worker with one slot and a slowCache.
func (b *cluster) addWithCache(name string, r runner, change ...func(*running.Config)) {
	c := new(slowCache)
	w := b.add(name, r, func(cfg *running.Config) {
		cfg.Slots = 1
		cfg.Cache = c
		cfg.Open = c.open
		for _, f := range change {
			f(cfg)
		}
	})

	info := w.info()
	info.Slots = 1
	b.m.Update(info)
}

// readAndWork opens the input of a task, and then takes a second.
func readAndWork(ctx context.Context, a *execution.Attempt) tasks.Outcome {
	r, err := a.Open(ctx, &a.Task.Inputs[0].Content)
	if err != nil {
		return tasks.Outcome{Code: tasks.Internal, Text: err.Error()}
	}
	r.Close()

	time.Sleep(time.Second)
	return succeeded()
}

// withInput returns a task whose large input is named by a digit.
func withInput(digit byte) tasks.Submission {
	s := cmd(string(digit), tasks.Any())
	s.Task.Inputs = []tasks.Input{{Name: "i", Content: tasks.Content{Blob: hash(digit), Size: 10 << 20}}}
	return s
}

// withOutputs returns a runner whose tasks make n files of a size.
func withOutputs(n int, size int64) runner {
	return func(context.Context, *execution.Attempt) (o tasks.Outcome) {
		for i := range n {
			o.Outputs = append(o.Outputs, tasks.OutputFile{Name: fmt.Sprint(i), Content: tasks.Content{Blob: hash('1'), Size: size}})
		}
		return o
	}
}

// restartWithSlowFetch restarts the master so that each output takes a second. It calls arrived after each.
func (b *cluster) restartWithSlowFetch(arrived func()) {
	b.change = func(cfg *Config) {
		contentsOf(cfg).fetch = func(context.Context, string, *tasks.Content) error {
			time.Sleep(time.Second)
			arrived()
			return nil
		}
	}
	b.killMaster()
	b.restartMaster()
}

// runAll runs the submissions, and returns the time until all are done.
func (b *cluster) runAll(n int, submission func(i int) tasks.Submission) time.Duration {
	b.t.Helper()
	start := time.Now()

	var runs []*Run
	for i := range n {
		runs = append(runs, b.submit(submission(i)))
	}
	for _, r := range runs {
		if got := b.wait(r)[0]; got.State != tasks.StateDone {
			b.t.Fatalf("a task is %s: %s", got.State, got.Text)
		}
	}
	return time.Since(start)
}

func TestInputsArriveWhileEarlierTasksRun(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.addWithCache("w1", readAndWork)
		b.addWithCache("w2", readAndWork)

		took := b.runAll(10, func(i int) tasks.Submission { return withInput(byte('0' + i)) })
		if took > 6500*time.Millisecond {
			t.Errorf("five tasks on each worker took %v, want 6s", took)
		}
	})
}

func TestWorkerFetchesNoInputsOfRefusedTask(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		var opened sync.Map
		b.addWithCache("w1", readAndWork, func(cfg *running.Config) {
			open := cfg.Open
			cfg.Open = func(ctx context.Context, node string, c *tasks.Content, _ blob.Kin) (io.ReadCloser, error) {
				opened.Store(c.Blob, true)
				return open(ctx, node, c, blob.Kin{})
			}
			cfg.Check = func(t *tasks.Task) error {
				if t.Inputs[0].Blob == hash('2') {
					return errors.New("forbidden")
				}
				return nil
			}
		})

		b.submit(withInput('1'))
		b.wait(b.submit(withInput('2')))
		if _, fetched := opened.Load(hash('2')); fetched {
			t.Error("the worker has fetched the input of a task that it refuses")
		}
	})
}

func TestSlowLinkBoundsResultsAtWorker(t *testing.T) {
	var waiting, most atomic.Int32
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.restartWithSlowFetch(func() { waiting.Add(-1) })
		b.addWithCache("w1", func(ctx context.Context, a *execution.Attempt) tasks.Outcome {
			time.Sleep(100 * time.Millisecond)
			most.Store(max(most.Load(), waiting.Add(1)))
			return withOutputs(1, 100<<20)(ctx, a)
		})

		b.runAll(10, func(int) tasks.Submission { return cmd("x", tasks.Any()) })
		if most.Load() != 2 {
			t.Errorf("up to %d results waited at a worker with one slot, want 2", most.Load())
		}
	})
}

func TestSmallOutputsShareRoundTrip(t *testing.T) {
	inBubble(t, 0, nil, func(t *testing.T, b *cluster) {
		b.restartWithSlowFetch(func() {})
		b.add("w1", withOutputs(maxSmallFetches, 100<<10))

		took := b.runAll(1, func(int) tasks.Submission { return cmd("x", tasks.Any()) })
		if took >= 2*time.Second {
			t.Errorf("%d small outputs took %v, want 1s", maxSmallFetches, took)
		}
	})
}
