package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// Add queues a task that needs the given interpreters. It first waits until fewer than Limit tasks
// are open. The index of the task is the number of tasks before it. Add returns an error if the task
// is invalid, ErrNoMatch if no worker matches, ErrFull, ErrSealed, ErrClosed, or the cause of ctx.
//
// A detached batch only stores the task until Commit. Add then neither waits for open tasks nor
// looks for a matching worker.
func (b *Batch) Add(ctx context.Context, t *tasks.Task, needs ...string) (tasks.ID, error) {
	return b.add(ctx, -1, t, needs)
}

// AddAt is like Add, but the caller chooses the task's index, which appears in results, events and
// SCAGENT_INDEX.
func (b *Batch) AddAt(ctx context.Context, index uint32, t *tasks.Task, needs ...string) (tasks.ID, error) {
	return b.add(ctx, int64(index), t, needs)
}

// addition is the state of a task while Add is adding it to a batch. Only the calling goroutine
// uses it.
type addition struct {
	spec  []byte
	needs []string
	index int64           // -1 means the number of tasks added so far
	class *schedule.Class // nil until it is known

	search workerSearch
	notice *time.Timer // tells followers why no worker matches; nil until the search begins
	id     tasks.ID
}

func (b *Batch) add(ctx context.Context, index int64, t *tasks.Task, needs []string) (_ tasks.ID, err error) {
	if b.Options.Reuse {
		if t, err = b.withReuseKey(ctx, t); err != nil {
			return tasks.ID{}, err
		}
	}

	spec, c, err := b.encode(t)
	if err != nil {
		return tasks.ID{}, err
	}
	if index > math.MaxInt {
		return tasks.ID{}, fmt.Errorf("%w: the index is %d, expected at most %d on a system with 32 bits", tasks.ErrBadOptions, index, math.MaxInt32)
	}

	a := addition{spec: spec, needs: needs, index: index, class: c}
	err = b.m.stepwise(ctx, func() (*pause, error) {
		if m := b.m; b.durable && m.quarantine != nil && !m.closed { // the journal may be a copy, so wait until that is known
			return m.pauseLocked(&m.roster.changed, forever), nil
		}
		if err := b.admitLocked(t, spec); err != nil {
			return nil, err
		}

		if b.phase == life.RunAccepting {
			return b.addToJournalLocked(t, &a)
		}
		return b.addToMemoryLocked(t, &a)
	})

	if a.notice != nil {
		a.notice.Stop()
	}
	return a.id, err
}

// admitLocked returns an error if t asks for an unknown worker, or needs a newer release than the
// keepers run.
func (b *Batch) admitLocked(t *tasks.Task, spec []byte) error {
	namesWorker := t.Origin != nil && t.Origin.On != ""
	if namesWorker && b.Options.Detached && !isOfSchedule(b.Options) { // other batches wait for the worker to appear
		if err := b.m.roster.checkNamesLocked([]string{t.Origin.On}); err != nil {
			return err
		}
	}
	return nil
}

func (b *Batch) indexLocked(a *addition) uint32 {
	if a.index < 0 {
		return b.count
	}
	return uint32(a.index)
}

// addToJournalLocked adds a task to a detached batch, where it won't start before Commit. It
// returns a pause while a full block of tasks is being written.
func (b *Batch) addToJournalLocked(t *tasks.Task, a *addition) (*pause, error) {
	if b.sealed {
		return nil, tasks.ErrSealed
	}

	if b.stored.full(a.spec) {
		if rs := b.stored.unwritten(); rs != nil {
			return b.m.room.storeLocked(rs...), nil
		}
	}

	a.id = b.storeLocked(b.indexLocked(a), t, a.spec, a.needs)
	b.count++
	b.stored.waiting++
	if b.line == "" {
		b.line = lineOf(a.spec)
	}
	return nil, nil
}

// addToMemoryLocked adds a task that may start at once. It returns a pause while the batch has too
// many open tasks, or while no worker matches.
func (b *Batch) addToMemoryLocked(t *tasks.Task, a *addition) (*pause, error) {
	m := b.m
	switch {
	case m.closed:
		return nil, ErrClosed
	case !b.sealed && int(b.count)-b.handover.taken >= b.maxOpenLocked():
		return m.pauseLocked(&b.handover.hasRoom, forever), nil
	case b.sealed || b.phase == life.RunHalting:
		return nil, tasks.ErrSealed
	}

	hasClass := a.class != nil && len(a.needs) == 0 && !a.class.Removed()
	if !hasClass || !a.class.Matched() || a.notice != nil {
		if p, err := b.findClassLocked(t, a); p != nil || err != nil {
			return p, err
		}
	}

	if b.count == 0 && len(a.needs) == 0 && isPlainCall(t) {
		b.firstCall.Store(&checkedCall{shape: wire.ShapeOf(a.spec), class: a.class})
	}
	if err := m.intake.checkFullLocked(1); err != nil {
		return nil, err
	}

	b.startLocked(t, a)
	return nil, nil
}

// findClassLocked sets the scheduler's class for the task being added. It returns a pause while no
// worker matches that class.
func (b *Batch) findClassLocked(t *tasks.Task, a *addition) (p *pause, err error) {
	m := b.m
	isBetweenWorkers := b.executorLostWorkersLocked()

	s := b.submissionOf(t, a.needs)
	if a.class, err = m.sched.Class(&s, b.id); err != nil {
		return nil, err
	}

	if a.notice == nil {
		if a.class.Matched() || t.Draft != nil || isBetweenWorkers {
			return nil, nil
		}
		a.notice = b.explainSearchLater(s)
	}

	p, err = m.roster.searchLocked(&a.search, &s, a.class)
	if errors.Is(err, tasks.ErrNoMatch) && len(b.common.Target.On) == 0 { // the input may name the worker
		err = cmp.Or(m.roster.checkNamesLocked(s.Target.On), err)
	}
	return p, err
}

// executorLostWorkersLocked reports whether b belongs to a Python executor, and no worker is left
// that could run its first call. Further calls are then queued anyway, where they wait like the
// tasks of a map and can be cancelled.
//
// From the program's point of view, these calls were submitted long ago. The executor only held
// them back until a slot was free.
func (b *Batch) executorLostWorkersLocked() bool {
	if b.firstOfExecutor == nil {
		return false
	}

	class, err := b.m.sched.Class(b.firstOfExecutor, b.id)
	return err == nil && !class.Matched()
}

// explainSearchLater starts a timer that tells the followers why no worker matches. s is passed by
// value because the timer makes it escape to the heap. With a pointer, every call of Add would
// allocate its submission.
func (b *Batch) explainSearchLater(s tasks.Submission) *time.Timer {
	return b.m.after(explainAfter, func() {
		if _, err := b.m.roster.selectLocked(&s); err != nil {
			b.noticeLocked("wait", fmt.Sprintf("waiting: %v", err))
		}
	})
}

// startLocked creates and starts the task for an addition whose class is known.
func (b *Batch) startLocked(t *tasks.Task, a *addition) {
	m := b.m
	m.now = time.Now()

	added := &task{index: b.indexLocked(a)}
	if b.durable {
		a.id = b.storeLocked(added.index, t, a.spec, a.needs)
	} else {
		a.id = m.ids.TakeAt(1, m.now)
	}
	added.ID = a.id

	b.addTaskLocked(a.class, added, t, a.spec, m.now)
	if m.cfg.History.On() {
		m.cfg.History.Add(added.submittedEvent())
	}
	if b.firstOfExecutor == nil && opaque.IsOfPythonPackage(t) {
		first := b.submissionOf(t, a.needs)
		b.firstOfExecutor = &first
	}
	if b.count == 1 && (t.Callee != nil || a.class.Trusted()) {
		b.noticeLeftOutLocked(a.class, m.roster.listedLocked()...)
	}

	added.start()
	if b.count == 1 { // not earlier: if the batch can never start, this task tells its client why
		b.beginLocked()
	}
	b.advanceLocked()

	if b.handsOver > 0 { // a Change that is detaching the batch counts the added tasks
		b.taskEnded.ring()
	}
}

// submissionOf combines t with the target and options of the batch.
func (b *Batch) submissionOf(t *tasks.Task, needs []string) tasks.Submission {
	s := b.common
	s.Task = *t

	s.Needs = needs
	s.Options = *b.optionsOf(t)
	if t.Origin != nil && t.Origin.On != "" {
		s.Target.On = []string{t.Origin.On}
	}
	return s
}

// maxOpenLocked returns how many tasks may be open before Add waits. A Change can raise this
// number. If it sets a lower limit, the pacing enforces that instead.
func (b *Batch) maxOpenLocked() int {
	if b.handsOver > 0 {
		return MaxBatchLimit
	}

	atOnce := b.changeLocked().AtOnce
	if atOnce == nil {
		return b.limit
	}
	return max(b.limit, cmp.Or(*atOnce, defaultBatchLimit))
}
