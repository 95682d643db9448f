package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// inquiry asks workers after a crash which tasks of a batch they received. Under a reservation,
// first attempts are sent before they are recorded (journal_reservation.go). The inquiry blocks the
// batch's tasks until every reachable worker has answered, or at most for Config.Grace. Attempts
// that no worker has don't count. Master.mu guards it.
type inquiry struct {
	b        *Batch
	last     tasks.ID          // the last reserved task; if zero, any task may have been sent
	reserved map[*task]bool    // reserved tasks that no worker has reported yet
	awaited  map[string]string // boot ids of the workers that haven't answered, by worker id
	blocked  sortedTasks

	// isUncertain is set if an attempt may have started without the master finding out. Its number
	// then isn't reused, because a worker or client would confuse the two attempts.
	isUncertain bool
}

func (q *inquiry) add(t *task)    { q.blocked.ReplaceOrInsert(t) }
func (q *inquiry) remove(t *task) { q.blocked.Delete(t) }

func (q *inquiry) reason(*task) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitAgent, Detail: "the agent restarted and is asking its workers which tasks they have"}
}

// beginInquiry creates the inquiry for a restored batch. It must be called before the batch's tasks
// are restored.
func (rs *restore) beginInquiry(b *Batch) {
	q := &inquiry{b: b, reserved: map[*task]bool{}, awaited: map[string]string{}, blocked: newSortedTasks()}
	b.inquiry = q
	b.stored.reservation.isNeeded = true
	rs.m.inquiries = append(rs.m.inquiries, q)

	rec, err := record.Read[record.Reservation](rs.Reader, record.KindReservation, b.id)
	if err != nil {
		q.isUncertain = true
		return
	}

	q.last = rec.Last
	for _, w := range rec.Workers {
		q.awaited[w.Worker] = w.Boot
		rs.m.roster.restoredLocked(w.Worker, w.Name)
	}
}

// inquiryLocked returns the inquiry that r waits for, or nil.
func (r *Run) inquiryLocked() *inquiry {
	if r.batch == nil {
		return nil
	}
	return r.batch.inquiry
}

// noteUnrecorded adds t to the tasks to ask about, if the reservation covers it. It is called for
// each restored task that has no recorded attempt.
func (q *inquiry) noteUnrecorded(t *task) {
	if q.last.IsZero() || t.ID.Compare(q.last) <= 0 {
		q.reserved[t] = true
	}
}

func (q *inquiry) awaits(w *worker) bool {
	_, awaits := q.awaited[w.ID]
	return awaits
}

// isAsked reports whether an inquiry waits for w.
func (w *worker) isAsked() bool {
	return slices.ContainsFunc(w.m.inquiries, func(q *inquiry) bool { return q.awaits(w) })
}

// reservedAttempts returns the reserved attempts to ask w about when it connects.
func (w *worker) reservedAttempts() (asked []wire.Held) {
	for _, q := range w.m.inquiries {
		for t := range q.reserved {
			if q.awaits(w) && !t.hasEnded() {
				asked = append(asked, wire.Held{Key: wire.Key{Task: t.ID, N: 1}})
			}
		}
	}
	return asked
}

// answerInquiries handles the answer of w to an inquiry, and reopens the reserved attempts that w
// reports.
func (w *worker) answerInquiries(states []wire.AttemptState) {
	for _, q := range slices.Clone(w.m.inquiries) {
		if !q.awaits(w) {
			continue
		}

		isSameAgent := q.awaited[w.ID] == w.boot
		for _, s := range states {
			if t := w.m.tasks[s.Key.Task]; s.State != wire.Unknown && s.Key.N == 1 && q.reserved[t] && !t.hasEnded() && !t.distrusts(&w.Worker, w.link) {
				q.adopt(t, w).allocExtra().agentEnded = !isSameAgent
			} else if s.State != wire.Unknown && (t == nil || t.hasEnded()) { // it was cancelled meanwhile
				w.link.SendCancel(s.Key, tasks.StopKill)
			}
		}
		q.noteAnswer(w, isSameAgent)
	}
}

func (q *inquiry) adopt(t *task, w *worker) *attempt {
	delete(q.reserved, t)
	t.block(q)

	t.attempt = 1
	if !t.run.Options.AtMostOnce() { // an at-most-once task can't start before its grant, which is always recorded
		t.starts = 1
	}

	t.reopen(openRecord(1, w, schedule.StampOf(time.Now())))
	lateAttempts{q.b}.noteChange(t)
	return t.open
}

// missInquiries stops all inquiries from waiting for w, because w can't be reached.
func (w *worker) missInquiries() {
	for _, q := range slices.Clone(w.m.inquiries) {
		if q.awaits(w) {
			q.noteAnswer(w, false)
		}
	}
}

func (q *inquiry) noteAnswer(w *worker, isCertain bool) {
	q.isUncertain = q.isUncertain || !isCertain

	if delete(q.awaited, w.ID); len(q.awaited) == 0 {
		q.end()
	}
}

// limitInquiriesLocked ends each inquiry after Config.Grace, or at once if it has nothing to ask.
func (m *Master) limitInquiriesLocked() {
	for _, q := range slices.Clone(m.inquiries) {
		if len(q.awaited) == 0 || len(q.reserved) == 0 {
			q.end()
		} else {
			m.after(m.cfg.Grace, q.end)
		}
	}
}

// end finishes the inquiry and unblocks the batch's tasks. It may be called more than once.
func (q *inquiry) end() {
	b := q.b
	if b.inquiry == nil {
		return
	}
	b.inquiry = nil
	b.m.inquiries = slices.DeleteFunc(b.m.inquiries, func(other *inquiry) bool { return other == q })

	for t := range q.reserved {
		if !t.hasEnded() && (q.isUncertain || len(q.awaited) > 0) {
			t.attempt = 1
			lateAttempts{b}.noteChange(t)
		}
	}

	for q.blocked.Len() > 0 {
		t, _ := q.blocked.Min()
		t.requeue()
	}
	b.advanceLocked()
}
