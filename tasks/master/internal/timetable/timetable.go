// Package timetable starts the runs of a schedule at their times.
//
// A schedule leaves out the times during a hold, and while its last run has not ended. Times that it has missed run once.
// Each run names its schedule and its time. So a time runs once, even if the agent is killed before the progress is saved.
// setback.go has the exceptions for a clock that was set back.
//
// The progress is a part of the master's record, so the master's lock guards it. A name that ends in Locked needs that lock.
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
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/taskerr"
)

// ClockInterval is how often a wait for a time reads the clock, which may have been set.
const ClockInterval = time.Minute

// The errors of RunNow.
var (
	ErrInactive = errors.New("it is not an active schedule")
	ErrNotNow   = errors.New("can't run the schedule now")
)

// Host is the master of a schedule.
type Host interface {
	// Watch returns the state of a run that the schedule has started.
	Watch(ctx context.Context, run tasks.ID) RunState

	// IsActiveLocked is false once the schedule is cancelled.
	IsActiveLocked() bool

	// ChangeLocked returns the sum of the changes that users have made to the schedule.
	ChangeLocked() record.Change

	// ReportNoStart tells users that a run could not be submitted.
	ReportNoStart(reason string)

	// SaveLocked writes the progress to the journal.
	SaveLocked()
}

// RunState is the state of one run of a schedule.
type RunState struct {
	Result   string // see record.Start.LastResult; empty while the run is open
	Finished time.Time
	Failure  tasks.FailedRun // with record.ResultFailed
	Changed  <-chan struct{} // is closed when an open run may have ended; may be nil
	Report   func()          // tells users of a failure, without the lock; may be nil
}

// Submit starts a run for a time, which is zero outside the times of the schedule.
type Submit func(ctx context.Context, at time.Time) (run tasks.ID, _ error)

// Config describes a schedule.
type Config struct {
	ID    tasks.ID
	Every string
	Times *calendar.Schedule
	First time.Time // no run starts before it; may be zero

	Host     Host
	Mu       sync.Locker
	Progress *record.Start
	Now      func() time.Time
	Log      *slog.Logger
}

// Schedule keeps the times of one schedule.
type Schedule struct {
	Config
	turn chan struct{} // has a token while a goroutine checks or starts a run
	wake chan struct{} // has a token if Keep must look again

	// guarded by Mu
	reason  *tasks.Wait
	noStart tasks.FailedRun // the last time without a run, until one starts; else zero
}

// NewLocked returns a Schedule, which starts no run before Keep.
func NewLocked(cfg Config) *Schedule {
	s := &Schedule{Config: cfg, turn: make(chan struct{}, 1), wake: make(chan struct{}, 1)}
	s.reason = s.reasonForLocked(s.Times.Next(s.Progress.Last.Time()))
	return s
}

// ReasonLocked returns the state of the schedule for lists.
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

// RunNow starts a run outside the times. It counts as the last run, and the next time stays.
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

// checkLastRun leaves out the times at which the last run went on, and notes its result. It returns RunState.Changed.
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
	mayStart := s.Host.IsActiveLocked() && !s.Host.ChangeLocked().Held
	s.Mu.Unlock()

	if !mayStart {
		return ClockInterval
	}
	if now.Before(due) {
		return min(due.Sub(now), ClockInterval)
	}

	run, err := submit(ctx, now)
	if err != nil {
		if ctx.Err() == nil && !errors.Is(err, taskerr.ErrMasterClosed) {
			s.Log.Warn("tasks: a schedule couldn't start its job, will retry", "schedule", s.ID, "err", err)
			s.noteNoStart(now, err)
		}
		return min(ClockInterval, s.Times.Next(now).Sub(now))
	}

	s.Mu.Lock()
	defer s.Mu.Unlock()

	s.countMissedLocked(due, now)
	s.noteRunLocked(run, now)
	return 0
}

// noteNoStart counts a submission that has failed as a failed run, unless it has repeated one for the same time.
func (s *Schedule) noteNoStart(now time.Time, err error) {
	failure := tasks.FailedRun{At: now.UTC(), Reason: tasks.Line("it couldn't start: " + err.Error())}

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
