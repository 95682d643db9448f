package master

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/observe/history"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/journal"
)

// intake turns submissions into runs. It prepares each submission without the lock, and admits it
// once workers match. It then writes all of them to the journal, and queues their tasks.
type intake struct {
	m *Master // constant

	// guarded by Master.mu
	latest     latest
	journalOff bool // the journal refuses submissions
}

// submission is the state of a tasks.Submission while the master turns it into a run.
type submission struct {
	*tasks.Submission
	spec         []byte   // the encoded task
	unique       tasks.ID // the group id for schedule.Scheduler.Class; zero unless Target.N > 1
	class        *schedule.Class
	workerSearch // gives the number of tasks, and their workers if they are bound
	run          *Run
}

// submitAll accepts all submissions or none. It calls beforeStartLocked with each run, before a task of it
// starts. bad is the index of the submission that caused an error, or -1.
func (in *intake) submitAll(ctx context.Context, subs []submission, beforeStartLocked func(*Run)) (bad int, err error) {
	m := in.m
	for i := range subs {
		if err := in.prepare(ctx, &subs[i]); err != nil {
			return i, err
		}
	}

	admitted, isStored := 0, false
	err = m.stepwise(ctx, func() (*pause, error) {
		for ; admitted < len(subs); admitted++ {
			if p, err := in.admitLocked(&subs[admitted]); p != nil || err != nil {
				return p, err
			}
		}

		if isStored {
			in.noteStoredLocked(subs)
		} else if records := runRecordsLocked(subs); len(records) > 0 {
			isStored = true
			return m.room.storeLocked(records...), nil
		}

		in.acceptLocked(subs, beforeStartLocked)
		return nil, nil
	})

	if err != nil {
		in.refuse(subs[:admitted], err)
	}
	if admitted < len(subs) {
		return admitted, err
	}
	return -1, err
}

// prepare does the part of a submission that needs no lock.
func (in *intake) prepare(ctx context.Context, n *submission) error {
	m := in.m
	if err := n.Validate(); err != nil {
		return err
	}
	if err := m.conditions.prepare(ctx, &n.Options, &n.Task); err != nil {
		return err
	}

	if n.Options.Reuse {
		if err := m.setReuseKey(ctx, n.Submission, nil); err != nil {
			return err
		}
	}

	n.Task.Bound = schedule.BindsTasks(n.Target)
	passOptions(&n.Task, &n.Options)
	if n.Target.N > 1 {
		n.unique = m.ids.Next()
	}

	if m.isDurable(&n.Options) {
		if inputs := contents(&n.Task); len(inputs) > 0 {
			if err := m.syncAll(inputs); err != nil {
				return fmt.Errorf("%w: %w", tasks.ErrNotKept, err)
			}
		}
	}

	var err error
	n.spec, err = specOf(&n.Task)
	return err
}

// admitLocked creates the run for a submission. It returns a pause while it has to wait for
// workers.
func (in *intake) admitLocked(n *submission) (*pause, error) {
	m := in.m
	c, err := m.sched.Class(n.Submission, n.unique)
	if err != nil {
		return nil, err
	}
	n.class = c

	var p *pause

	switch {
	case n.Options.Start == nil: // it starts now, and so needs its workers now
		p, err = m.roster.searchLocked(&n.workerSearch, n.Submission, c)
	case n.Options.Round != nil && len(n.Target.On) > 0: // each task retries a certain worker's task, even if it never starts
		p, err = m.roster.searchLocked(&n.workerSearch, n.Submission, c)
		n.pending = true
	default: // it starts later, and its workers are selected then
		n.selection = selection{count: max(1, n.Target.N), pending: true}
		p, err = m.roster.checkPendingLocked(n.Submission)
	}
	if p != nil || err != nil {
		return p, err
	}
	if err := in.checkFullLocked(n.count); err != nil {
		return nil, err
	}

	n.run = in.newRunLocked(n)
	if n.pending {
		n.run.setStartLocked(&record.Start{Pending: true}, n.Submission, n.spec)
	}
	if missing := m.roster.missingLocked(n.Submission, c); len(missing) > 0 {
		n.run.allocExtraLocked().missing = missing
	}
	if leftOut := m.roster.leftOutLocked(&n.Target, c, n.mounts); len(leftOut) > 0 {
		n.run.allocExtraLocked().leftOut = leftOut
	}

	if m.cfg.History.On() {
		m.cfg.History.Add(history.Event{Name: history.Submit, Run: n.run.id})
	}
	return nil, nil
}

// checkFullLocked returns ErrFull if n more tasks would exceed Config.MaxQueued.
func (in *intake) checkFullLocked(n int) error {
	m := in.m
	if m.figures.open()+n > m.cfg.MaxQueued {
		return fmt.Errorf("%w: %d haven't ended yet; hint: wait for some of them to finish", tasks.ErrFull, m.figures.open())
	}
	return nil
}

// newRunLocked makes the run of a submission, and its tasks.
func (in *intake) newRunLocked(s *submission) *Run {
	m := in.m
	now := time.Now()
	form := formOfSubmission(m.isDurable(&s.Options))
	r := m.newRun(m.ids.TakeAt(1, now), form, in.latest.shareOptions(&s.Options), &s.Target)
	if !s.Deadline.IsZero() {
		r.allocExtraLocked().deadline = s.Deadline
	}

	// All tasks share one allocation, and a run with one task needs none for its list.
	allocated := make([]task, s.count)
	r.tasks = r.one[:]
	if s.count != 1 {
		r.tasks = make([]*task, s.count)
	}
	for i := range allocated {
		t := &allocated[i]
		if s.bound != nil {
			t.Bound = s.bound[i]
		} else {
			s.mounts.steer(t)
		}
		r.tasks[i] = t
		t.ID = m.ids.TakeAt(1, now)
		t.index = uint32(i)
		r.addTaskLocked(s.class, t, &s.Task, s.spec, now)
	}

	if !s.Options.Ephemeral {
		m.store.addRun(r)
	}
	return r
}

// runRecordsLocked returns the records of the new runs that are durable.
func runRecordsLocked(subs []submission) (records []journal.Record) {
	for _, n := range subs {
		if n.run.durable {
			value := n.run.encodeSubmissionLocked(n.Submission, n.spec)
			n.run.blocks += recordBlocks(len(value))
			records = append(records, journal.Record{Kind: record.KindRun, ID: n.run.id, Value: value})
		}
	}
	return records
}

// noteStoredLocked adds to the history that the journal has new runs.
func (in *intake) noteStoredLocked(subs []submission) {
	h := in.m.cfg.History
	in.setJournalOffLocked(nil)
	if !h.On() {
		return
	}

	for _, n := range subs {
		for _, t := range n.run.tasks {
			h.Add(history.Event{Name: history.Journaled, Task: t.ID, What: history.TheTask})
		}
	}
}

// acceptLocked opens new runs, and starts their tasks.
func (in *intake) acceptLocked(subs []submission, beforeStartLocked func(*Run)) {
	for _, n := range subs {
		n.run.openLocked()
		in.historySubmittedLocked(n)
		in.m.acceptRoundLocked(n.run)

		beforeStartLocked(n.run)
		in.queueRunLocked(n.run)
	}
}

// refuse removes the runs of admitted submissions after an error.
func (in *intake) refuse(subs []submission, err error) {
	in.m.mu.Lock()
	defer in.m.scheduleAndUnlock()

	var refused notKept
	if errors.As(err, &refused) {
		in.setJournalOffLocked(refused.cause)
	}

	for _, n := range subs {
		if refused.cause != nil {
			in.m.cfg.History.Add(history.Event{Name: history.Refused, Run: n.run.id, Why: err.Error()})
		}
		in.discardLocked(n)
	}
}

// setJournalOffLocked adds an event to the history when the journal begins or ceases to refuse new
// runs. err is the journal's answer to the last ones.
func (in *intake) setJournalOffLocked(err error) {
	if err != nil && !in.journalOff {
		in.m.cfg.History.Add(history.Event{Name: history.JournalOff, Why: err.Error()})
	} else if err == nil && in.journalOff {
		in.m.cfg.History.Add(history.Event{Name: history.JournalOn})
	}
	in.journalOff = err != nil
}

// discardLocked removes a new run that no client has seen. If some of its tasks were cancelled in
// the meantime, the next start of the master removes their results.
func (in *intake) discardLocked(n submission) {
	for _, t := range n.run.tasks {
		if t.phase == life.Accepting {
			in.m.stats.Submitted--
			t.move(destination{phase: life.Absent})
		}
	}

	n.run.moveLocked(life.RunDiscarded)
	delete(in.m.runs, n.run.id)
}

// historySubmittedLocked records in the history that the run and its tasks were submitted.
func (in *intake) historySubmittedLocked(n submission) {
	m := in.m
	if !m.cfg.History.On() {
		return
	}

	r := n.run
	if n.bound != nil {
		e := history.Event{Name: history.Targets, Run: r.id}
		for _, w := range n.bound {
			e.Workers = append(e.Workers, w.ID)
		}
		m.cfg.History.Add(e)
	}

	for _, t := range r.tasks {
		m.cfg.History.Add(t.submittedEvent())
	}
}

// queueRunLocked queues the tasks of a new run, as far as they may start.
func (in *intake) queueRunLocked(r *Run) {
	for _, t := range r.tasks {
		if t.phase == life.Accepting { // otherwise it was cancelled meanwhile
			t.start()
		}
	}

	r.beginLocked()
}

// latest caches the options and program name of the last submission. Consecutive submissions with
// equal values share one copy, since there may be millions of runs. Master.mu guards it.
type latest struct {
	options *tasks.Options
	program *string
}

func (l *latest) shareOptions(o *tasks.Options) *tasks.Options {
	if l.options == nil || *l.options != *o {
		c := *o
		l.options = &c
	}
	return l.options
}

func (l *latest) shareProgram(name string) *string {
	if l.program == nil || *l.program != name {
		c := strings.Clone(name) // so that the whole command does not stay in memory
		l.program = &c
	}
	return l.program
}
