package master

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/taskid"
	"github.com/scagent/scagent/tasks/master/internal/archive"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/schedule"
)

// inMemory adapts a Master to the archive.Memory interface.
type inMemory Master

func (m *Master) newArchive() *archive.Archive { return archive.New(m.cfg.Journal, (*inMemory)(m)) }

func (m *inMemory) SetLoader(r *tasks.Result) { (*Master)(m).setValueLoader(r) }

func (m *inMemory) KeyOf(run tasks.ID) string { return m.labels.of(run).Key }

func (m *inMemory) QuickLabel(task tasks.ID) (archive.Label, bool) {
	l := m.labels.of(taskid.Plus(task, -1))
	return l.Label, l.isSingle
}

func (m *inMemory) Unloaded(of archive.OwnerFilter) (spans []record.Span) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, b := range (*Master)(m).waitingBatchesLocked() {
		if of.Selects(b.Options) {
			spans = append(spans, retention.SpansOf(b.stored.notLoaded())...)
		}
	}
	return spans
}

func (m *inMemory) Pager() func(archive.Query) []*tasks.Result {
	waits := map[*schedule.Class]*tasks.Wait{}

	return func(q archive.Query) (rs []*tasks.Result) {
		for _, a := range (*Master)(m).snapshots(m.selected(&q), waits) {
			rs = append(rs, a.Result)
		}
		return rs
	}
}

// selected returns the tasks in the lists that q selects.
func (m *inMemory) selected(q *archive.Query) (ts []*task) {
	m.mu.Lock()
	defer m.mu.Unlock()

	for i := range m.lists {
		had := len(ts)
		m.lists[i].walk(q.From(), q.Newest, func(t *task) bool {
			if !q.Includes(t.ID) {
				return false
			}
			if !q.Wants(t.state()) {
				return i == endedList // all other tasks in a queued or running list have the same state
			}

			if t.run.phase != life.RunAccepting && q.Owner.Selects(t.run.Options) {
				ts = append(ts, t)
			}
			return len(ts)-had < q.Limit
		})
	}
	return archive.SortAndLimit(q, ts, func(t *task) tasks.ID { return t.ID })
}

// Unended describes a batch task that has no stored result, because it hasn't been loaded yet or
// was cancelled before that.
func (m *inMemory) Unended(id tasks.ID) (*tasks.Result, error) {
	if run, isAside := m.unread.runOf[id]; isAside {
		return nil, asideError{run}
	}

	r := &tasks.Result{ID: id, State: tasks.StateQueued}
	if err := m.archive.Complete(r); err != nil {
		return nil, err
	}
	if m.unread.runs[r.Run] {
		return nil, asideError{r.Run}
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if m.retention.Item(r.Run) == nil { // it is being removed
		return nil, tasks.ErrUnknown
	}
	if run := m.runs[r.Run]; run == nil || run.batch.stored.stopped {
		r.State = tasks.StateCancelled
		r.Outcome = life.NeverStarted
		r.Text = cmp.Or(m.retention.Item(r.Run).Why, r.Text)
		r.Cause = m.retention.Item(r.Run).Cause
		r.CancelledBy = m.retention.Item(r.Run).CancelledBy
	} else if run.onHoldLocked() {
		setWait(r, run.holdReason())
	} else if run.isAsideLocked() {
		setWait(r, asideReason)
	} else {
		setWait(r, &tasks.Wait{Code: tasks.WaitTurn})
	}
	return r, nil
}
