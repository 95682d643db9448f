package master

import (
	"errors"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/schedule"
)

// lateSelection is the last stage of a pending run. It waits until the run is no longer on hold,
// and then selects the workers if the target ties each task to a worker. Workers are only selected
// while the run isn't on hold. Only the run's goroutine uses it.
type lateSelection struct {
	st *start

	began    time.Time        // when the search for workers began; zero until then
	released schedule.Stamp   // when the run's last hold had ended, as of began
	sub      tasks.Submission // the submission, with the time limits for the search
	search   workerSearch
	settled  bool // it has already waited for more workers after the first match
}

// stepLocked releases the run, or returns what it must wait for.
func (l *lateSelection) stepLocked() (*pause, error) {
	st, r := l.st, l.st.run
	m := r.m

	switch {
	case !st.isWaitingLocked():
		return nil, nil
	case !l.began.IsZero():
	case r.onHoldLocked():
		return m.pauseLocked(&r.extra.change.replaced, forever), nil
	case !schedule.BindsTasks(st.sub.Target) || r.tasks[0].Bound != nil:
		st.releaseLocked(nil)
		return nil, nil
	default:
		l.beginLocked()
	}

	p, err := m.roster.searchLocked(&l.search, &l.sub, r.tasks[0].Class)
	if p != nil {
		return p, nil
	}

	if err == nil && l.expectsMoreLocked() {
		l.settled = true
		l.search = workerSearch{}
		return m.pauseLocked(&bell{}, m.cfg.DocumentWait), nil
	}
	l.noteAbsentLocked()

	// The wait for a first match starts again whenever a hold ends.
	gaveUpEarly := errors.Is(err, tasks.ErrNoMatch) && r.changeLocked().Released != l.released
	if r.onHoldLocked() || gaveUpEarly {
		*l = lateSelection{st: st}
		return l.stepLocked()
	}

	if err == nil {
		st.releaseLocked(l.search.bound)
	}
	return nil, err
}

func (l *lateSelection) beginLocked() {
	r := l.st.run
	l.st.why = nil
	l.began = time.Now()
	l.released = r.changeLocked().Released

	l.sub = l.st.sub
	l.sub.WaitAtMost = 0
	o := &l.sub.Options
	o.Unmatched = false

	if o.Start == nil { // it has waited since its submission or its last release
		since := max(schedule.StampOf(r.id.Time()), l.released)
		l.sub.WaitAtMost = max(r.m.cfg.Grace, o.WaitWorkers-time.Since(since.Time()))
	}
	if isOfSchedule(o) {
		o.WaitWorkers = max(scheduledWait(o), r.m.graceLeftLocked(o.Start.Schedule))
	}
}

// expectsMoreLocked reports whether to search again shortly after a match, because hosts often
// start at about the same time.
func (l *lateSelection) expectsMoreLocked() bool {
	m := l.st.run.m
	hasWaited := l.sub.Options.Start == nil || time.Since(l.began) > m.cfg.DocumentWait
	return !l.settled && (hasWaited || time.Since(m.resumedAt) < settleTime)
}

// noteAbsentLocked records which workers were missing or left out when a run with a Start selected
// its workers.
func (l *lateSelection) noteAbsentLocked() {
	if l.sub.Options.Start == nil {
		return
	}

	st := l.st
	roster, class := &st.run.m.roster, st.run.tasks[0].Class
	st.Selected = schedule.StampOf(time.Now())
	st.Missing = missingRecords(withoutBound(roster.missingLocked(&l.sub, class), l.search.bound))
	st.LeftOutList = roster.leftOutLocked(&l.sub.Target, class, l.search.mounts)
	st.WorkersLeftOut = leftOut(st.LeftOutList).line()
}

// releaseLocked makes a pending run active. Each of the given workers gets a task of its own.
func (st *start) releaseLocked(workers []*schedule.Worker) {
	r := st.run
	m := st.run.m
	for i, w := range workers {
		if i == 0 {
			r.tasks[0].Bound = w
			r.tasks[0].referToWorker(1) // a blocked task must keep its worker in memory
			continue
		}

		t := &task{index: r.count}
		t.ID = m.ids.Next()
		t.Bound = w
		r.tasks = append(r.tasks, t)
		r.addTaskLocked(r.tasks[0].Class, t, &st.sub.Task, st.spec, time.Now())
		m.cfg.History.Add(t.submittedEvent())

		t.start()
		for f := range r.followers {
			if f.all {
				f.addTaskLocked(t)
			}
		}
		m.store.addRun(r)
	}

	r.moveLocked(life.RunActive)
	st.Pending = false
	st.Released = schedule.StampOf(time.Now())
	st.saveLocked()
	r.advanceLocked()
}
