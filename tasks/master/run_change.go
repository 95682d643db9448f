package master

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/refusal"
	"github.com/scagent/scagent/tasks/observe/logs"
	"github.com/scagent/scagent/tasks/store/journal"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/wire"
)

// A change puts a run on hold, or replaces its priority or a limit. A run's options are constant,
// so the change is stored as a separate record. All tasks of a changed run go through its pacing
// (run_pacing.go) before they are queued, including tasks that return from a worker.

// leastBatchWindow separates real concurrency limits from memory bounds. Clients only set a batch
// limit this high to bound memory, so summaries don't show it.
const leastBatchWindow = 1000

// Settings contains the current values of an open run that a tasks.Change can replace.
type Settings struct {
	Held     bool
	Priority int
	AtOnce   int    // how many tasks may run at once; 0 means no limit
	Limits   string // as in tasks.Options
}

// changeTurn lets one change at a time write its records and take effect. Master.mu guards it.
type changeTurn struct {
	taken bool
	ended bell
}

// Change changes r and, if r is the first run of a job, the rounds of that job. It leaves out runs that have ended, and
// returns tasks.ErrEnded if all have. The change is in the journal before it takes effect. If the journal refuses it, the
// error wraps tasks.ErrNotKept and nothing has changed.
func (r *Run) Change(ctx context.Context, c tasks.Change) error {
	if err := c.Validate(); err != nil {
		return err
	}

	if c.Detach {
		if err := r.prepareDetach(ctx); err != nil {
			return err
		}
	}

	return r.m.change(ctx, c, func() ([]*Run, error) { return r.m.runsToChangeLocked(r.id, c) })
}

// change stores and applies a valid change. It calls selectLocked for the open runs to change,
// once no other change is in progress.
func (m *Master) change(ctx context.Context, c tasks.Change, selectLocked func() ([]*Run, error)) error {
	m.mu.Lock()
	defer m.scheduleAndUnlock()

	for m.changing.taken {
		if err := m.waitLocked(ctx, &m.changing.ended); err != nil {
			return err
		}
	}
	m.changing.taken = true
	defer func() {
		m.changing.taken = false
		m.changing.ended.ring()
	}()

	if m.closed {
		return ErrClosed
	}
	runs, err := selectLocked()
	if err != nil {
		return err
	}
	sums, records, err := m.planChangeLocked(runs, c)
	if err != nil {
		return err
	}

	if len(records) > 0 {
		stored := m.room.storeLocked(records...)
		m.mu.Unlock()
		err = stored.wait(ctx)
		m.mu.Lock()
	}
	if refused := (notKept{}); errors.As(err, &refused) {
		return notStored(refused)
	}

	for _, s := range sums {
		if !m.closed && !s.run.hasEndedLocked() {
			s.run.applyChangeLocked(s.sum)
		}
	}
	return nil
}

// changedRun pairs a run with the combined effect of all its changes, including the new one.
type changedRun struct {
	run *Run
	sum record.Change
}

// runsToChangeLocked returns the open runs of a job, or an error if the change doesn't apply to it.
func (m *Master) runsToChangeLocked(id tasks.ID, c tasks.Change) ([]*Run, error) {
	runs := m.openRunsLocked(id)
	if len(runs) == 0 && c != (tasks.Change{Detach: true}) { // a job that has ended needs no client
		return nil, fmt.Errorf("%w, so %s can't be changed; hint: rerun it with: scagent retry %s", tasks.ErrEnded, id.Short(), id)
	}
	return runs, nil
}

// planChangeLocked checks that c can be applied to each run. It returns each run's combined
// changes, and the journal records to write.
func (m *Master) planChangeLocked(runs []*Run, c tasks.Change) (sums []changedRun, records []journal.Record, err error) {
	for _, r := range runs {
		if err := r.checkLimit(c.AtOnce); err != nil {
			return nil, nil, err
		}

		sum := r.changeLocked().With(c, m.cfg.Now())
		if c.Limit != (tasks.Limit{}) {
			if sum.Limits, err = r.limitsWithLocked(c.Limit); err != nil {
				return nil, nil, err
			}
		}

		sums = append(sums, changedRun{r, sum})
		if r.durable {
			records = append(records, journal.Record{Kind: record.KindChange, ID: r.id, Value: record.Encode(&sum)})
		}
		if c.Detach {
			records = append(records, r.detachedRecordsLocked()...)
		}
	}

	return sums, records, nil
}

// notStored is the error for a change that the journal refused. It wraps tasks.ErrNotKept, but has
// its own message.
type notStored struct{ cause error }

func (e notStored) Error() string   { return "can't save the change: " + e.cause.Error() }
func (e notStored) Unwrap() []error { return []error{tasks.ErrNotKept, e.cause} }

// openRunsLocked returns the unfinished runs that id refers to. The id of a job's first run refers
// to all its rounds too.
func (m *Master) openRunsLocked(id tasks.ID) (open []*Run) {
	ids := []tasks.ID{id}
	if m.retention.RetryOf(id).IsZero() {
		ids = m.retention.RunsOf(id)
	}

	for _, id := range ids {
		if r := m.store.run(id); r != nil && r.phase.IsOpen() {
			open = append(open, r)
		}
	}
	return open
}

// checkLimit returns an error if a new concurrency limit would have no effect. A client that
// applies -halt itself never sends more tasks than its original limit allows. atOnce may be nil.
func (r *Run) checkLimit(atOnce *int) error {
	if atOnce == nil {
		return nil
	}

	clientLimits := r.Options.ClientHalt != nil && !r.Options.Detached && r.set.limit() < leastBatchWindow
	isHigher := *atOnce == 0 || *atOnce > r.set.limit()
	if clientLimits && isHigher {
		return refusal.Error(fmt.Sprintf("%s is a map with -halt that runs at most %d %s at a time; hint: stay within that limit, or use map -detach",
			r.id.Short(), r.set.limit(), phrase.Plural(r.set.limit(), "task", "tasks")))
	}
	return nil
}

// changedLocked reports whether r was changed since its submission.
func (r *Run) changedLocked() bool { return r.extra != nil && r.extra.change != nil }

// changeLocked returns the combined effect of all changes to r. It is zero if r was never changed.
func (r *Run) changeLocked() record.Change {
	if !r.changedLocked() {
		return record.Change{}
	}
	return r.extra.change.Change
}

// onHoldLocked reports whether r is on hold, so that none of its tasks may start.
func (r *Run) onHoldLocked() bool { return r.changedLocked() && r.extra.change.Held }

// runChange is the state of a run that was changed.
type runChange struct {
	record.Change
	replaced bell

	// These two aren't stored in the journal.
	heldSince time.Time     // when the last hold began
	heldFor   time.Duration // total duration of earlier holds, see Summary.HeldFor
}

// heldForUnknown is the Summary.HeldFor of a run that was held before a restart.
const heldForUnknown = -time.Second

// countHoldLocked adds the hold that has just ended to the total time that r has spent on hold
// since it started.
func (r *Run) countHoldLocked() {
	var s Summary
	r.describeLocked(&s)

	c := r.extra.change
	if s.StartedAt.IsZero() || c.heldFor == heldForUnknown {
		return
	}
	c.heldFor += max(0, min(time.Since(c.heldSince), time.Since(s.StartedAt)))
}

// setChangeLocked stores c as the combined changes of r. None of r's tasks may be queued.
func (r *Run) setChangeLocked(c record.Change) {
	if !r.changedLocked() {
		r.allocExtraLocked().change = &runChange{}
	}
	r.extra.change.Change = c
	r.extra.change.replaced.ring()

	if c.Priority != nil {
		r.SetPriority(*c.Priority)
	}
}

// applyChangeLocked makes the combined changes c take effect. Unstarted tasks return to the pacing,
// which requeues them with the new priority, as far as the hold and the limit allow. Tasks that
// were sent to a worker but haven't started are recalled.
func (r *Run) applyChangeLocked(c record.Change) {
	m := r.m
	wasHeld := r.onHoldLocked()
	if c.Detached && !r.changeLocked().Detached {
		r.detachLocked()
		defer r.sendDetachLocked() // deferred, because the lease depends on the new change
	}

	var unsent []*task
	ahead := map[*wire.Link][]wire.Key{}
	for _, t := range r.tasksLocked() {
		switch {
		case t.Stop != 0:
		case t.phase == life.Queued, t.phase == life.Blocked && t.waitsForLimits():
			unsent = append(unsent, t)
		default:
			t.withdrawEntry()          // the next review queues it again, as far as the change allows
			t.unstartedAttempts(ahead) // Accept recalls the attempts of disconnected workers later
		}
	}

	for _, t := range unsent {
		t.block(r.pacingLocked())
	}

	m.backlog.removeLocked(r)
	r.setChangeLocked(c)
	m.backlog.addLocked(r)

	if wasHeld && !c.Held {
		r.countHoldLocked()
	}
	r.advanceAfterReturnLocked(unsent...)

	for l, keys := range ahead {
		for part := range slices.Chunk(keys, 1000) {
			l.SendRecall(part)
		}
	}

	r.delivery.limitChanged()
	if r.keepsTimesLocked() {
		r.extra.start.times.ChangedLocked()
	}
	r.noteScheduleLocked()
	if c.Held && !wasHeld {
		r.extra.change.heldSince = time.Now()
		r.noticeLocked(fmt.Sprint("held ", c.Released), "waiting: "+wording.Wait(r.holdReason()))
	}

	s := r.settingsLocked()
	m.cfg.log().Info("tasks: job changed", "run", r.id, "held", s.Held, "priority", s.Priority, "at_once", s.AtOnce, logs.Quoted("limits", s.Limits))
}

// holdReason returns the reason why the tasks of a held run wait.
func (r *Run) holdReason() *tasks.Wait {
	reason := &tasks.Wait{Code: tasks.WaitHeld, Job: r.id}
	if r.changeLocked().FromBackup {
		reason.Detail = "it has -attempts 1 and may have run after the backup that the agent was restored from"
	}
	return reason
}

// settingsLocked returns the settings that are in force for r. They are zero if r has ended.
func (r *Run) settingsLocked() Settings {
	if r.hasEndedLocked() {
		return Settings{}
	}

	c := r.changeLocked()
	s := Settings{Held: c.Held, Priority: r.Priority(), Limits: r.limitsTextLocked()}
	pace := r.Options.Pace
	isPaced := pace != nil && (pace.Limit > 0 || pace.Share > 0 || pace.Pause > 0)
	switch {
	case c.AtOnce != nil:
		s.AtOnce = *c.AtOnce
	case isPaced:
		s.AtOnce = pace.AtOnce(int(r.count))
	case r.set.limit() < leastBatchWindow:
		s.AtOnce = r.set.limit()
	}
	return s
}

// settingsOf returns the settings of the run with an id. They are zero if the run is not open.
func (m *Master) settingsOf(id tasks.ID) Settings {
	m.mu.Lock()
	defer m.mu.Unlock()

	if r := m.store.run(id); r != nil {
		return r.settingsLocked()
	}
	return Settings{}
}

// readChanges reads the changes of all runs. If a run's change is unreadable, the run is put on
// hold, because the change may have been a hold.
func (rs *restore) readChanges() {
	rs.changes = map[tasks.ID]record.Change{}
	for id, b := range rs.Records(record.KindChange, tasks.ID{}) {
		var c record.Change
		if err := record.Decode(b, &c); err != nil {
			rs.m.cfg.log().Warn("tasks: can't read a change to a job, so the job is held", "run", id, "err", err)
			c = record.Change{Held: true}
			rs.keepUnread(b)
		}
		rs.changes[id] = c
	}
}

// restoreChange gives a restored run its change, if it has one.
func (rs *restore) restoreChange(r *Run) {
	if c, changed := rs.changes[r.id]; changed {
		r.setChangeLocked(c)
	}
	rs.preventRepetition(r)

	if c := r.changeLocked(); c.Held || c.Released != 0 {
		r.extra.change.heldFor = heldForUnknown
	}
}
