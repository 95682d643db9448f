package master

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/life"
)

var (
	// ErrNoSchedule is returned by RunNow for a run that is no schedule, or a cancelled one.
	ErrNoSchedule = errors.New("it is not an active schedule")
	// ErrNotNow is returned by RunNow while the schedule waits for other jobs, or for the end of its last run.
	ErrNotNow = errors.New("the schedule cannot run now")
)

// Changes makes one run differ from its schedule. Both functions may be nil. They must replace slices and maps instead
// of changing them, because the schedule shares these.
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

// Every returns the times of a schedule, also of a cancelled one. It is empty for other runs.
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

// RunNow starts a run of a schedule outside its times, and returns that run. It counts as the last run of the schedule,
// whose next time stays. Besides the errors of Submit, RunNow returns ErrNoSchedule and ErrNotNow.
func (r *Run) RunNow(ctx context.Context, changes Changes) (*Run, error) {
	m := r.m
	m.mu.Lock()
	defer m.mu.Unlock()

	if !r.isActiveScheduleLocked() {
		return nil, ErrNoSchedule
	}
	st := r.extra.start
	if err := st.awaitTimesLocked(ctx); err != nil {
		return nil, err
	}

	if err := st.takeTurnLocked(ctx); err != nil {
		return nil, err
	}
	defer st.endTurnLocked()

	// The result of the last run is reported before the new run replaces it.
	if st.awaitsResultLocked() {
		st.checkLastRunLocked(ctx, m.cfg.Now())
	}
	switch {
	case !r.isActiveScheduleLocked(): // it was cancelled meanwhile
		return nil, ErrNoSchedule
	case st.awaitsResultLocked():
		return nil, fmt.Errorf("%w: its last run has not ended; wait for it, or stop it: scagent cancel %s", ErrNotNow, st.LastRun.Short())
	}

	run, err := st.submitCopyLocked(ctx, time.Time{}, changes)
	st.describeLocked()
	st.ranNow.ring()
	return run, err
}

func (r *Run) isActiveScheduleLocked() bool {
	return r.Every() != "" && r.phase == life.RunPending && !r.set.isStopped(r)
}

// awaitTimesLocked returns when the goroutine of a schedule has begun to keep its times. That takes a moment after a
// submission or a restart. The error is ErrNotNow if the schedule waits for another job. It releases the lock while it waits.
func (st *start) awaitTimesLocked(ctx context.Context) error {
	const pollInterval = 10 * time.Millisecond

	for st.times == nil {
		if !st.run.isActiveScheduleLocked() {
			return ErrNoSchedule
		}
		if why := cmp.Or(st.why...); why != nil {
			return fmt.Errorf("%w: %s; try again when that job has ended", ErrNotNow, wording.Wait(why))
		}
		if err := st.m.waitLocked(ctx, &bell{}, pollInterval); err != nil {
			return err
		}
	}
	return nil
}
