//go:build integration && unix

package scale

import (
	"context"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"github.com/scagent/scagent/tasks"
)

// taskTime is the mean duration of a task. Single tasks take from half to one and a half of it.
const taskTime = 5 * time.Second

var sleep = tasks.NewFunc("sleep", func(ctx context.Context, d time.Duration) (bool, error) {
	select {
	case <-time.After(d):
		return true, nil
	case <-ctx.Done():
		return false, ctx.Err()
	}
})

// load is a batch that keeps all slots of the pool busy.
type load struct {
	endInput context.CancelFunc
	wg       sync.WaitGroup
	added    atomic.Int64
	done     atomic.Int64 // tasks that succeeded
}

// startLoad submits tasks until finishLoad is called or the submitter ends.
func (p *pool) startLoad() {
	options := tasks.DefaultOptions()
	options.Attempts = 10 // a task may meet several of the hosts that fail together

	batch, err := p.submitter.agent.OpenBatch(tasks.Any(), options, 3*slots*len(p.workers))
	if err != nil {
		p.t.Fatal(err)
	}

	input, endInput := context.WithCancel(p.t.Context())
	l := &load{endInput: endInput}
	p.load = l

	l.wg.Go(func() {
		defer batch.Seal()
		for input.Err() == nil {
			task, _ := sleep.Task(taskTime/2 + rand.N(taskTime)) // a duration can always be encoded
			if _, err := batch.Add(input, &task); err != nil {
				return
			}
			l.added.Add(1)
		}
	})

	l.wg.Go(func() {
		for r := range batch.Results(p.t.Context()) {
			if r.State == tasks.StateDone {
				l.done.Add(1)
			}
		}
	})
}

// finishLoad waits for the submitted tasks, all of which must succeed.
func (p *pool) finishLoad() {
	l := p.load
	p.load = nil

	l.endInput()
	l.wg.Wait()
	if done, added := l.done.Load(), l.added.Load(); done != added {
		p.t.Errorf("%d of %d tasks succeeded, want all", done, added)
	}
}

// runOnAll runs one task on each worker.
func (p *pool) runOnAll() {
	noop := tasks.Task{Kind: tasks.Function, Name: "scagent.noop"}
	submission := tasks.Submission{Task: noop, Target: tasks.All(), Options: tasks.DefaultOptions()}
	run, err := p.submitter.agent.Submit(p.t.Context(), submission)
	if err != nil {
		p.t.Fatal(err)
	}

	done := 0
	for r := range run.Results(p.t.Context()) {
		if r.State == tasks.StateDone {
			done++
		}
	}
	if want := len(running(p.workers)); done != want {
		p.t.Errorf("a task for all workers succeeded on %d, want %d", done, want)
	}
}
