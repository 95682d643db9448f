package follow

import (
	"context"
	"errors"
	"io"
	"maps"
	"slices"
	"sync"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/client"
	"github.com/scagent/scagent/agent/client/jobstream"
	"github.com/scagent/scagent/tasks"
)

// Feeder adds tasks to a batch, and is the Source of the batch's events. One goroutine may call Add
// and Seal while another calls Next. An event with an Error means that the agent has rejected a
// task. The results of the accepted tasks still follow.
//
// If the agent restarts, the Feeder rejoins the batch and resends the tasks that the agent has
// lost.
type Feeder struct {
	*jobstream.Events
	Run tasks.ID

	client     *client.Client
	request    api.BatchRequest
	newResumer func(tasks.ID) *jobstream.Resumer

	// mu guards the fields below. It is not held during I/O.
	mu       sync.Mutex
	changed  sync.Cond
	batch    *client.Batch    // nil while lost tasks are being resent
	open     map[int]*fedTask // the tasks that have no result yet, by index
	count    int              // how many tasks the agent has or is about to receive
	unsent   *api.BatchTask   // the latest entry with Unsent set: an input that has no task
	rejoins  int
	isSealed bool
	isOver   bool // the agent accepts no more tasks
}

// fedTask is a task that has been sent, with its zero-based position in the batch.
type fedTask struct {
	*api.BatchTask
	position int
}

// OpenFeeder begins a batch.
func OpenFeeder(ctx context.Context, c *client.Client, r api.BatchRequest, newResumer func(tasks.ID) *jobstream.Resumer) (*Feeder, error) {
	b, err := c.OpenBatch(ctx, r)
	if err != nil {
		return nil, err
	}

	f := &Feeder{Run: b.Submitted().Run, client: c, request: r, batch: b, open: map[int]*fedTask{}}
	f.changed.L = &f.mu

	f.Events = &jobstream.Events{Stream: fedStream{b, f}, Open: f.rejoin, Interrupts: true}
	f.Repeats = jobstream.Repeats{Output: !r.Kept, Live: true, Forgets: true}
	if b.Submitted().Rejoinable {
		f.newResumer = newResumer
		f.Resumer = f.NewResumer()
	}
	return f, nil
}

// IsStored reports whether the batch outlasts a restart of the agent.
func (f *Feeder) IsStored() bool { return f.newResumer != nil }

// NewResumer returns a Resumer that waits for the agent to restart, or nil if the batch wouldn't
// survive a restart.
func (f *Feeder) NewResumer() *jobstream.Resumer {
	if f.newResumer == nil {
		return nil
	}
	return f.newResumer(f.Run)
}

// Persist calls upload, and retries it for as long as it fails because the agent is restarting. It
// doesn't retry if the batch wouldn't survive a restart.
func (f *Feeder) Persist(ctx context.Context, upload func() error) error {
	err := upload()
	if err == nil || f.newResumer == nil {
		return err
	}

	for resumer := f.NewResumer(); jobstream.IsAgentAway(err); err = upload() {
		if err := resumer.BackOff(ctx, err); err != nil {
			return err
		}
	}
	return err
}

// Add sends a task, whose Index must be set. It blocks while the agent isn't accepting tasks. If it
// fails, the batch's events give the reason.
func (f *Feeder) Add(t *api.BatchTask) error {
	f.mu.Lock()
	defer f.mu.Unlock()

	for f.batch == nil && !f.isOver {
		f.changed.Wait()
	}
	if f.isOver {
		return client.ErrBatchEnded
	}

	b := f.batch
	f.rememberLocked(t)

	f.mu.Unlock()
	err := b.Add(t)
	f.mu.Lock()

	if f.newResumer == nil {
		return err
	}
	for err != nil && f.batch == b && !f.isOver { // rejoin will resend t
		f.changed.Wait()
	}
	return nil
}

func (f *Feeder) rememberLocked(t *api.BatchTask) {
	switch {
	case f.newResumer == nil:
	case t.Unsent:
		f.unsent = t
	default:
		f.open[int(*t.Index)] = &fedTask{t, f.count}
		f.count++
	}
}

// Seal tells the agent that no more tasks follow.
func (f *Feeder) Seal() {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.isSealed = true
	if f.batch != nil {
		f.batch.Seal()
	}
}

// Close closes the event stream. That also ends the batch, unless it is detached.
func (f *Feeder) Close() {
	f.Events.Close()
	f.end()
}

// HasRejoined reports whether the Feeder has had to reconnect to the batch.
func (f *Feeder) HasRejoined() bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.rejoins > 0
}

func (f *Feeder) end() {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.isOver = true
	f.changed.Broadcast()
}

// rejoin reconnects to the batch, and starts resending the tasks that the agent has lost.
func (f *Feeder) rejoin(ctx context.Context) (jobstream.Stream, error) {
	f.mu.Lock()
	f.batch = nil
	f.rejoins++
	had := f.count
	open := slices.SortedFunc(maps.Values(f.open), func(a, b *fedTask) int { return a.position - b.position })
	f.mu.Unlock()

	if len(open) > 0 {
		had = open[0].position
	}
	r := f.request
	r.Rejoin = &api.Rejoin{Run: f.Run, Had: had}

	b, err := f.client.OpenBatch(ctx, r)
	if err != nil {
		return nil, err
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	f.count = b.Submitted().Accepted
	var lost []*api.BatchTask
	if f.unsent != nil && b.Submitted().Unsent == 0 {
		lost = append(lost, f.unsent)
	}
	for _, t := range open {
		if t.position >= b.Submitted().Accepted && !f.isOver {
			f.rememberLocked(t.BatchTask)
			lost = append(lost, t.BatchTask)
		}
	}

	go f.sendAgain(b, lost, f.rejoins) // the agent accepts tasks only while their results are being read
	return fedStream{b, f}, nil
}

// sendAgain resends the lost tasks, and then unblocks Add. rejoin is the number of the reconnection
// that started it: if there has been another since, Add stays blocked. It returns at the latest
// when the stream ends.
func (f *Feeder) sendAgain(b *client.Batch, lost []*api.BatchTask, rejoin int) {
	for _, t := range lost {
		if err := b.Add(t); err != nil {
			return
		}
	}

	f.mu.Lock()
	defer f.mu.Unlock()

	if rejoin != f.rejoins {
		return
	}
	f.batch = b
	f.changed.Broadcast()
	if f.isSealed {
		b.Seal()
	}
}

// fedStream is the event stream of one connection to the batch. It skips the events of tasks whose
// results were already received.
type fedStream struct {
	*client.Batch
	f *Feeder
}

func (s fedStream) Next() (api.StreamEvent, error) {
	for {
		e, err := s.Batch.Next()
		mayRejoin := s.f.newResumer != nil

		switch {
		case errors.Is(err, tasks.ErrSealed) && s.f.isComplete(): // the batch had ended before the rejoin
			return api.StreamEvent{}, io.EOF
		case e.Error != nil && !(mayRejoin && jobstream.Restarting(err)):
			s.f.end()
			return e, nil
		case err != nil || !mayRejoin || e.Type == api.StreamNotice || s.f.accept(&e):
			return e, err
		}
	}
}

// isComplete reports whether a rejoined batch has been sealed, and all its results have been
// received.
func (f *Feeder) isComplete() bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	return f.rejoins > 0 && f.isSealed && !f.isOver && len(f.open) == 0
}

// accept reports whether e belongs to a task that is still open. If e is the task's result, it
// removes the task from f.open.
func (f *Feeder) accept(e *api.StreamEvent) bool {
	f.mu.Lock()
	defer f.mu.Unlock()

	isOpen := f.open[e.Index] != nil
	if e.Result != nil {
		delete(f.open, e.Index)
	}
	return isOpen
}
