//go:build linux

package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/time/rate"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/membership/backoff"
	"github.com/scagent/scagent/tasks"
)

// submitPauses follow rejected submissions.
var submitPauses = backoff.Pauses{First: 20 * time.Millisecond, Max: time.Second}

// workload submits tasks to masters and follows their states.
type workload struct {
	request api.SubmitRequest // constant
	total   int64             // number of tasks to be acknowledged; constant
	pace    *rate.Limiter     // constant
	ledger  *ledger
	masters []*master
	window  chan struct{} // a token for each acknowledged task that is not known to be final
	tickets atomic.Int64  // acknowledged tasks, and submissions in progress
	acked   atomic.Int64
	final   atomic.Int64 // final or missing
	refused atomic.Int64 // rejected submissions, which are retried
	unclear atomic.Int64 // submissions that may or may not have arrived
}

// master is an agent that tasks are submitted to.
type master struct {
	name   string
	client *client.Client

	mu      sync.Mutex // guards the fields below
	pending map[tasks.ID]bool
}

const (
	submitTimeout = 30 * time.Second
	// askEvery is the time between two requests for the states of the tasks.
	askEvery = 500 * time.Millisecond
	// settleTimeout is how long tasks may take to end after the last one was acknowledged, and
	// again after the last fault.
	settleTimeout = 2 * time.Minute
	// page is the number of tasks in one request.
	page = 5000
)

// submit submits tasks to all masters, until enough are acknowledged.
func (w *workload) submit(ctx context.Context, clients int) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var wg sync.WaitGroup
	for _, m := range w.masters {
		for range clients {
			wg.Go(func() {
				if err := w.client(ctx, m); err != nil {
					cancel(err)
				}
			})
		}
	}
	wg.Wait()
	return context.Cause(ctx)
}

// client submits one task after the other.
func (w *workload) client(ctx context.Context, m *master) error {
	for w.tickets.Add(1) <= w.total {
		if w.pace.Wait(ctx) != nil {
			return nil // ctx has ended
		}
		select {
		case w.window <- struct{}{}:
		case <-ctx.Done():
			return nil
		}
		id, err := w.one(ctx, m)
		if err != nil || ctx.Err() != nil {
			return err
		}
		w.ledger.acknowledge(id)
		w.acked.Add(1) // before anybody can see that it is final
		m.mu.Lock()
		m.pending[id] = true
		m.mu.Unlock()
	}
	return nil
}

// one submits a task until it is acknowledged. It returns only errors that a retry cannot solve.
func (w *workload) one(ctx context.Context, m *master) (tasks.ID, error) {
	for pause := submitPauses.First; ctx.Err() == nil; pause = submitPauses.Next(pause) {
		some, cancel := context.WithTimeout(ctx, submitTimeout)
		s, err := m.client.Submit(some, w.request)
		cancel()
		var none *client.NoAnswerError
		var refusal *api.Error
		switch {
		case err == nil && len(s.Tasks) == 1:
			return s.Tasks[0].ID, nil
		case err == nil:
			return tasks.ID{}, fmt.Errorf("%s answered a submission with %d tasks, want one", m.name, len(s.Tasks))
		case errors.As(err, &none):
			w.refused.Add(1)
		case errors.As(err, &refusal):
			if refusal.Status == http.StatusBadRequest {
				return tasks.ID{}, fmt.Errorf("%s refuses: %w", m.name, err)
			}
			w.refused.Add(1)
		default:
			w.unclear.Add(1)
		}
		select {
		case <-time.After(backoff.Jitter(pause)):
		case <-ctx.Done():
		}
	}
	return tasks.ID{}, nil
}

// watch follows the states of the tasks until ctx ends.
func (w *workload) watch(ctx context.Context) {
	var wg sync.WaitGroup
	for _, m := range w.masters {
		wg.Go(func() {
			tick := time.NewTicker(askEvery)
			defer tick.Stop()
			for ctx.Err() == nil {
				w.look(ctx, m) // an error means that the master is down, or that ctx has ended
				select {
				case <-tick.C:
				case <-ctx.Done():
				}
			}
		})
	}
	wg.Wait()
}

// look asks a master for the states of its tasks that are not known to be final.
func (w *workload) look(ctx context.Context, m *master) error {
	m.mu.Lock()
	pending := make([]tasks.ID, 0, len(m.pending))
	for id := range m.pending {
		pending = append(pending, id)
	}
	m.mu.Unlock()
	if len(pending) == 0 {
		return nil
	}
	slices.SortFunc(pending, compare)
	seen := make(map[tasks.ID]bool, len(pending))
	last := pending[len(pending)-1]
	err := list(ctx, m.client, before(pending[0]), func(s api.TaskStatus) bool {
		seen[s.ID] = true
		w.learn(ctx, m, s)
		return compare(s.ID, last) < 0
	})
	if err != nil {
		return err
	}
	for _, id := range pending {
		if seen[id] {
			continue
		}
		s, err := m.client.Task(ctx, id)
		var refusal *api.Error
		switch {
		case err == nil:
			w.learn(ctx, m, s)
		case errors.As(err, &refusal) && refusal.Code == api.CodeUnknownTask:
			w.ledger.lose(id)
			w.settle(m, id)
		default:
			return err
		}
	}
	return nil
}

// list requests the tasks after an id, page by page, and calls each until that returns false.
func list(ctx context.Context, c *client.Client, after tasks.ID, each func(api.TaskStatus) (more bool)) error {
	for {
		some, err := c.Tasks(ctx, client.Filter{After: after, Limit: page})
		if err != nil {
			return err
		}
		for _, s := range some {
			if !each(s) {
				return nil
			}
			after = s.ID
		}
		if len(some) < page {
			return nil
		}
	}
}

// learn records the state of a task.
func (w *workload) learn(ctx context.Context, m *master, s api.TaskStatus) {
	if s.State.Final() {
		m.sample(ctx, s.ID)
		w.ledger.end(s.ID, final{s.State, s.Attempt, s.ExitCode, s.Reason}, s.Error)
		w.settle(m, s.ID)
	}
}

// sampled means that one of so many tasks is requested by itself.
const sampled = 16

// sample requests the complete result of some tasks. The agent records its answer in its history,
// which is checked later.
func (m *master) sample(ctx context.Context, id tasks.ID) {
	if id[len(id)-1]/2%sampled == 0 { // ids of tasks of one master are all even or all odd
		m.client.Task(ctx, id) // an error means that the master is down
	}
}

// quiet waits until no master has an unfinished task, including those whose submission may have
// arrived. It returns false after settleTimeout, or when ctx ends.
func (w *workload) quiet(ctx context.Context) bool {
	open := []tasks.State{tasks.StateQueued, tasks.StateRunning}
	for deadline := time.Now().Add(settleTimeout); ; {
		busy := false
		for _, m := range w.masters {
			some, err := m.client.Tasks(ctx, client.Filter{States: open, Limit: 1})
			busy = busy || err != nil || len(some) > 0
		}
		if !busy {
			return true
		}
		select {
		case <-time.After(askEvery / 5):
		case <-ctx.Done():
			return false
		}
		if time.Now().After(deadline) {
			return false
		}
	}
}

// settle stops asking for the state of a task.
func (w *workload) settle(m *master, id tasks.ID) {
	m.mu.Lock()
	was := m.pending[id]
	delete(m.pending, id)
	m.mu.Unlock()
	if was {
		w.final.Add(1)
		<-w.window
	}
}

// await waits until n tasks are final. It returns false after settleTimeout, or when ctx ends.
func (w *workload) await(ctx context.Context, n int64) bool {
	tick := time.NewTicker(askEvery / 5)
	defer tick.Stop()
	limit := time.NewTimer(settleTimeout)
	defer limit.Stop()
	for w.final.Load() < n {
		select {
		case <-tick.C:
		case <-limit.C:
			return false
		case <-ctx.Done():
			return false
		}
	}
	return true
}

// again requests all tasks that the masters still know. No final state may have changed.
func (w *workload) again(ctx context.Context) error {
	for _, m := range w.masters {
		err := list(ctx, m.client, tasks.ID{}, func(s api.TaskStatus) bool {
			m.sample(ctx, s.ID)
			w.ledger.keep(s.ID)
			w.ledger.end(s.ID, final{s.State, s.Attempt, s.ExitCode, s.Reason}, s.Error)
			return true
		})
		if err != nil {
			return fmt.Errorf("ask %s for all its tasks: %w", m.name, err)
		}
	}
	return nil
}

func compare(a, b tasks.ID) int { return bytes.Compare(a[:], b[:]) }

// before returns the largest id below id.
func before(id tasks.ID) tasks.ID {
	for i := len(id) - 1; i >= 0; i-- {
		id[i]--
		if id[i] != 0xff {
			break
		}
	}
	return id
}
