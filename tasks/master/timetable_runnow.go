package master

import (
	"cmp"
	"context"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/life"
	"github.com/scagent/scagent/tasks/master/internal/timetable"
)

var (
	// ErrNoSchedule is returned by RunNow if the run isn't a schedule, or the schedule was
	// cancelled.
	ErrNoSchedule = timetable.ErrInactive
	// ErrNotNow is returned by RunNow while the schedule waits for other jobs, or for the end of its last run.
	ErrNotNow = timetable.ErrNotNow
)

// Changes modifies a single run of a schedule, without affecting the schedule. Both functions may
// be nil. They must replace slices and maps rather than modify them, because the schedule shares
// them.
type Changes struct {
	Run   func(*tasks.Submission) error           // for a batch, the submission has only the target and the options
	Input func(index uint32, t *tasks.Task) error // for each task of a batch
}

func (c Changes) applyToRun(s *tasks.Submission) error {
	if c.Run == nil {
		return nil
	}
	return c.Run(s)
}

// Every returns the expression that says when a schedule runs, even if the schedule was cancelled.
// It returns "" for other runs.
func (r *Run) Every() string {
	if r.Options.Start == nil {
		return ""
	}
	return r.Options.Start.Every
}

// LastRun returns the newest run that a schedule has started. The id is zero if there is none.
func (r *Run) LastRun() (tasks.ID, error) {
	if r.Every() == "" {
		return tasks.ID{}, nil
	}
	rec, err := r.loadStartRecord()
	return rec.LastRun, err
}

// FailedRuns returns the last failed runs of a schedule, the newest first.
func (r *Run) FailedRuns() ([]tasks.FailedRun, error) {
	rec, err := r.loadStartRecord()
	return rec.Failures, err
}

// RunNow starts an extra run of a schedule immediately, and returns it. The run counts as the
// schedule's latest run, but doesn't change the next scheduled time. Besides the errors of Submit,
// RunNow returns ErrNoSchedule and ErrNotNow.
func (r *Run) RunNow(ctx context.Context, changes Changes) (*Run, error) {
	var st *start
	err := r.m.stepwise(ctx, func() (*pause, error) {
		if !r.isActiveScheduleLocked() {
			return nil, ErrNoSchedule
		}
		st = r.extra.start
		return st.awaitTimesLocked()
	})
	if err != nil {
		return nil, err
	}

	var run *Run
	err = st.times.RunNow(ctx, func(ctx context.Context, at time.Time) (_ tasks.ID, err error) {
		run, err = st.submitCopy(ctx, at, changes)
		return idOf(run, err)
	})
	if err != nil {
		return nil, err
	}
	return run, nil
}

// awaitTimesLocked returns a pause until the schedule's goroutine has set st.times, which takes a
// moment after a submission or restart. It returns ErrNotNow if the schedule is waiting for another
// job.
func (st *start) awaitTimesLocked() (*pause, error) {
	const pollInterval = 10 * time.Millisecond

	switch why := cmp.Or(st.why...); {
	case st.times != nil:
		return nil, nil
	case why != nil:
		return nil, fmt.Errorf("%w: %s; hint: try again when that job has ended", ErrNotNow, wording.Wait(why))
	case st.run.m.closed:
		return nil, ErrClosed
	}
	return st.run.m.pauseLocked(&bell{}, pollInterval), nil
}

func (r *Run) isActiveScheduleLocked() bool {
	return r.Every() != "" && r.phase == life.RunPending && !r.set.isStopped(r)
}
