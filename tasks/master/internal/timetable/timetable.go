// Package timetable starts a schedule's runs at their scheduled times.
//
// A schedule skips the times that pass while it is on hold or while its last run is still going. If
// it has missed times, it starts one run for all of them. Each run records its schedule and its
// time, so a time runs only once, even if the agent is killed before the progress is saved.
// setback.go handles the exceptions for a clock that was set back.
//
// The progress is part of the master's record, so the master's lock guards it. Functions whose
// names end in Locked need that lock.
package timetable

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/schedule"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// ClockInterval is how often a waiting schedule rereads the clock, in case the clock was changed.
const ClockInterval = time.Minute

// The errors of RunNow.
var (
	ErrInactive = errors.New("it is not an active schedule")
	ErrNotNow   = errors.New("can't run the schedule now")
)

// ErrRunsElsewhere is an error of Host.ClaimRun.
var ErrRunsElsewhere = errors.New("another host starts this run")

// Host is the part of the master that a Schedule uses.
type Host interface {
	// Watch returns the state of a run that the schedule has started.
	Watch(ctx context.Context, run tasks.ID) RunState

	// ClaimRun returns ErrRunsElsewhere if the run that is due belongs to another host. Without an
	// error, the caller must call release.
	ClaimRun(ctx context.Context, due Due) (release func(hasStarted bool), _ error)

	// IsActiveLocked is false once the schedule is cancelled.
	IsActiveLocked() bool

	// ChangeLocked returns the combined changes that users have made to the schedule.
	ChangeLocked() record.Change

	// ReportNoStart tells users that a run could not be submitted.
	ReportNoStart(reason string)

	// SaveLocked writes the progress to the journal.
	SaveLocked()
}

// Due describes a scheduled time that has come.
type Due struct {
	At    time.Time // the current time
	Since time.Time // when the schedule last started or skipped a run

	// Remains reports whether a run is still due if other hosts have taken care of all times up to
	// done, which may be zero.
	Remains func(done time.Time) bool
}

// RunState is the state of one run of a schedule.
type RunState struct {
	Result   string // a value for record.Start.LastResult; empty while the run is open
	Finished time.Time
	Failure  tasks.FailedRun // set if Result is record.ResultFailed
	Changed  <-chan struct{} // is closed when an open run may have ended; may be nil
	Report   func()          // tells users of a failure; call it without the lock; may be nil
}

// Submit starts a run. at is the current time for a run that is due, and zero for a run that is
// started manually.
type Submit func(ctx context.Context, at time.Time) (run tasks.ID, _ error)

// Config describes a schedule.
type Config struct {
	ID    tasks.ID
	Every string
	Times *calendar.Schedule // guarded by Mu

	Host     Host
	Mu       sync.Locker
	Progress *record.Start
	Now      func() time.Time
	Log      *slog.Logger
}

// Schedule starts the runs of one recurring job at their scheduled times.
type Schedule struct {
	Config
	turn chan struct{} // a semaphore, held while a goroutine checks or starts a run
	wake chan struct{} // signals Keep to check again

	// guarded by Mu
	first   time.Time // no run starts before it; may be zero
	reason  *tasks.Wait
	noStart tasks.FailedRun // the last failure to start a run; cleared when one starts
}

// NewLocked returns a Schedule. Call SetTimesLocked next. No scheduled runs start until Keep is
// called.
func NewLocked(cfg Config) *Schedule {
	return &Schedule{Config: cfg, turn: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
}

// SetTimesLocked sets the scheduled times. No run starts before first, which may be zero.
func (s *Schedule) SetTimesLocked(times *calendar.Schedule, first time.Time) {
	s.Times = times
	s.first = first
	s.ChangedLocked()
}

// ContinueAfterLocked makes the first run the one that is due after done. It does nothing if the
// schedule has already started or skipped a run.
func (s *Schedule) ContinueAfterLocked(done time.Time) {
	isNew := s.Progress.Last == 0 || s.Progress.Last == schedule.StampOf(s.ID.Time())
	if isNew && s.Progress.LastRun.IsZero() {
		s.Progress.Last = schedule.StampOf(done)
		s.ChangedLocked()
	}
}

// ReasonLocked returns the status that job listings show for the schedule.
func (s *Schedule) ReasonLocked() *tasks.Wait { return s.reason }

// ChangedLocked must be called after a change of the schedule, or of its progress.
func (s *Schedule) ChangedLocked() {
	s.describeLocked()

	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Keep starts the runs until ctx ends.
func (s *Schedule) Keep(ctx context.Context, submit Submit) error {
	for {
		if err := s.takeTurn(ctx); err != nil {
			return err
		}
		now := s.Now()
		changed := s.checkLastRun(ctx, now)
		wait := s.startIfDue(ctx, now, submit)
		<-s.turn

		select {
		case <-changed:
		case <-s.wake:
		case <-time.After(wait):
		case <-ctx.Done():
		}
	}
}

// RunNow starts a run immediately. It becomes the schedule's last run, but doesn't affect the next
// scheduled time.
func (s *Schedule) RunNow(ctx context.Context, submit Submit) error {
	if err := s.takeTurn(ctx); err != nil {
		return err
	}
	defer func() { <-s.turn }()

	// The result of the last run is reported before the new run replaces it.
	s.checkLastRun(ctx, s.Now())
	if err := s.checkIdle(); err != nil {
		return err
	}

	run, err := submit(ctx, time.Time{})
	if err != nil {
		return err
	}

	s.Mu.Lock()
	defer s.Mu.Unlock()

	s.noteRunLocked(run, time.Time{})
	return nil
}

func (s *Schedule) takeTurn(ctx context.Context) error {
	if err := ctx.Err(); err != nil {
		return err
	}

	select {
	case s.turn <- struct{}{}:
		return nil
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// checkIdle returns an error unless the schedule may start a run.
func (s *Schedule) checkIdle() error {
	s.Mu.Lock()
	defer s.Mu.Unlock()

	switch {
	case !s.Host.IsActiveLocked():
		return ErrInactive
	case s.awaitsResultLocked():
		return fmt.Errorf("%w: its last run hasn't ended; hint: wait for it, or stop it with: scagent cancel %s", ErrNotNow, s.Progress.LastRun.Short())
	}
	return nil
}

// checkLastRun records the result of the last run if it has ended, and skips the scheduled times
// that passed while it was running. If the run is still open, it returns RunState.Changed.
func (s *Schedule) checkLastRun(ctx context.Context, now time.Time) <-chan struct{} {
	p := s.Progress

	s.Mu.Lock()
	s.followClockLocked(now)
	run, awaited := p.LastRun, s.awaitsResultLocked()
	s.Mu.Unlock()

	if !awaited {
		return nil
	}
	state := s.Host.Watch(ctx, run)
	if state.Result != "" && state.Finished.Before(now) {
		now = state.Finished
	}

	s.Mu.Lock()
	s.leaveOutLocked(now)
	p.LastResult = state.Result
	if state.Result == record.ResultFailed {
		noteFailure(p, state.Failure)
	}
	s.Mu.Unlock()

	if state.Result == "" {
		return state.Changed
	}

	// The report comes first, so that a restart cannot lose it.
	if state.Report != nil {
		state.Report()
	}

	s.Mu.Lock()
	defer s.Mu.Unlock()

	s.Host.SaveLocked()
	return nil
}

// startIfDue starts the next run if its time has come. It returns how long the schedule may sleep.
func (s *Schedule) startIfDue(ctx context.Context, now time.Time, submit Submit) time.Duration {
	s.Mu.Lock()
	due := s.describeLocked()
	mayStart := s.mayStartLocked()
	since := s.Progress.Last.Time()
	s.Mu.Unlock()

	if !mayStart {
		return ClockInterval
	}
	if now.Before(due) {
		return min(due.Sub(now), ClockInterval)
	}

	remains := func(done time.Time) bool {
		s.Mu.Lock()
		defer s.Mu.Unlock()

		// The times may have changed during the claim.
		due = s.describeLocked()
		if done.After(s.Progress.Last.Time()) {
			due = s.Times.Next(done)
		}
		return s.mayStartLocked() && !now.Before(due)
	}

	release, err := s.Host.ClaimRun(ctx, Due{At: now, Since: since, Remains: remains})
	switch {
	case errors.Is(err, ErrRunsElsewhere):
		s.skipUntil(s.Now())
		return 0
	case err != nil: // the schedule or the agent is ending
		return ClockInterval
	}

	run, err := submit(ctx, now)
	defer release(err == nil)

	if err != nil {
		if ctx.Err() == nil && !errors.Is(err, taskerr.ErrMasterClosed) {
			s.Log.Warn("tasks: a schedule couldn't start its job, will retry", "schedule", s.ID, "err", err)
			s.noteNoStart(now, err)
		}
		return s.retryPause(now)
	}

	s.Mu.Lock()
	defer s.Mu.Unlock()

	s.countMissedLocked(due, now)
	s.noteRunLocked(run, now)
	return 0
}

func (s *Schedule) mayStartLocked() bool {
	return s.Host.IsActiveLocked() && !s.Host.ChangeLocked().Held
}

// retryPause returns how long to wait after a run couldn't be submitted.
func (s *Schedule) retryPause(now time.Time) time.Duration {
	s.Mu.Lock()
	defer s.Mu.Unlock()
	return min(ClockInterval, s.Times.Next(now).Sub(now))
}

// skipUntil notes that another host has taken care of the scheduled times up to now.
func (s *Schedule) skipUntil(now time.Time) {
	s.Mu.Lock()
	defer s.Mu.Unlock()

	if s.Host.IsActiveLocked() {
		s.Progress.Last = schedule.StampOf(now)
		s.Host.SaveLocked()
		s.ChangedLocked()
	}
}

// noteNoStart counts a failed submission as a failed run. Repeated failures for the same scheduled
// time count only once.
func (s *Schedule) noteNoStart(now time.Time, err error) {
	failure := tasks.FailedRun{At: now.UTC(), Reason: phrase.Line("it couldn't start: " + err.Error())}

	s.Mu.Lock()
	isNew := s.noStart.At.IsZero() || !s.Times.Next(s.noStart.At).After(now)
	if isNew {
		s.noStart = failure
		noteFailure(s.Progress, failure)
		s.describeLocked()
	}
	s.Mu.Unlock()

	if isNew {
		s.Host.ReportNoStart(failure.Reason)
	}
}

func (s *Schedule) noteRunLocked(run tasks.ID, at time.Time) {
	s.noStart = tasks.FailedRun{}
	NoteRun(s.Progress, run, at)
	s.Host.SaveLocked()
	s.ChangedLocked()
}
