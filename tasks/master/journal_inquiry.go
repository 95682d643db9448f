package master

import (
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/wire"
)

// inquiry finds the reserved attempts that were sent before a crash. It is the blocker of their batch until each worker has
// answered. An attempt that no worker has does not count. Master.mu guards it.
type inquiry struct {
	b        *Batch
	last     tasks.ID          // see record.Reservation; zero: any task may have been sent, as by release 6
	reserved map[*task]bool    // the tasks that are not found yet
	awaited  map[string]string // the boots of the workers that have not answered, by their ids
	blocked  sortedTasks

	// isUncertain: an attempt may have started unseen. Its number is not used again, because a worker or a client would take
	// both for the same.
	isUncertain bool
}

func (q *inquiry) add(t *task)    { q.blocked.ReplaceOrInsert(t) }
func (q *inquiry) remove(t *task) { q.blocked.Delete(t) }

func (q *inquiry) reason(*task) *tasks.Wait {
	return &tasks.Wait{Code: tasks.WaitAgent, Detail: "the agent restarted and is asking its workers which tasks they have"}
}

// beginInquiry precedes the tasks of a restored batch.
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

// noteUnrecorded is called for each restored task without a record of an attempt.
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

// reservedAttempts returns the attempts for which a new link asks w.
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

// answerInquiries opens the reserved attempts that w has.
func (w *worker) answerInquiries(states []wire.AttemptState) {
	for _, q := range slices.Clone(w.m.inquiries) {
		if !q.awaits(w) {
			continue
		}

		isSameAgent := q.awaited[w.ID] == w.boot
		for _, s := range states {
			if t := w.m.tasks[s.Key.Task]; s.State != wire.Unknown && s.Key.N == 1 && q.reserved[t] && !t.hasEnded() && !t.distrusts(w.link) {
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
	if !t.run.Options.AtMostOnce() { // such a task waits for its grant, which has a record
		t.starts = 1
	}

	t.reopen(openRecord(1, w, schedule.StampOf(time.Now())))
	lateAttempts{q.b}.noteChange(t)
	return t.open
}

// missInquiries is called when w cannot be reached.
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

// limitInquiriesLocked gives the workers Config.Grace for their answers.
func (m *Master) limitInquiriesLocked() {
	for _, q := range slices.Clone(m.inquiries) {
		if len(q.awaited) == 0 || len(q.reserved) == 0 {
			q.end()
		} else {
			m.after(m.cfg.Grace, q.end)
		}
	}
}

// end lets the batch go on. It may be called again.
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
