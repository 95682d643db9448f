package agent

import (
	"errors"
	"math"
	"time"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/doctor"
	"github.com/scagent/scagent/agent/internal/state"
	"github.com/scagent/scagent/membership"
	"github.com/scagent/scagent/tasks"
)

// SetAvailable removes this node's worker from the list of available workers, or adds it
// again, also after Drain. Running tasks continue.
func (a *Agent) SetAvailable(available bool) error {
	_, err := a.ChangeAvailability(api.AvailableRequest{Available: &available})
	return err
}

// ChangeAvailability is SetAvailable that can also send the running tasks elsewhere, and limit the time out of use.
// Each call replaces the earlier ones. It does not wait for the tasks: TasksHere lists them until they have ended.
func (a *Agent) ChangeAvailability(r api.AvailableRequest) (api.Availability, error) {
	if err := a.running(); err != nil {
		return api.Availability{}, err
	}
	if err := r.Check(); err != nil {
		return api.Availability{}, err
	}

	answer := api.Availability{Available: *r.Available}
	if r.ForSeconds > 0 {
		answer.Until = time.Now().UTC().Add(time.Duration(math.Ceil(r.ForSeconds * float64(time.Second))))
	}

	err := a.settings.Change(func(s *state.Values) error {
		available := answer.Available
		s.Available = &available
		s.Vacated = r.Now
		s.Until = answer.Until
		a.enforceAvailability(available)
		a.health.SetAvailable(available)
		a.planReturnLocked(s.Until)

		switch {
		case a.worker == nil:
		case r.Now:
			v := a.worker.Vacate(r.Spare)
			answer.Stopping = v.Stopped
			answer.AtMostOnce = v.AtMostOnce
			a.logger.Info("agent: this worker is taken out of use, and stops its tasks", "tasks", v.Stopped)
		default:
			a.worker.Reopen()
		}
		return nil
	})
	return answer, err
}

// enforceAvailability passes the availability to the worker, and to the masters that have a link. Gossip may be late or lost.
func (a *Agent) enforceAvailability(available bool) {
	if a.worker != nil {
		a.worker.SetAvailable(available)
		a.hub.SendLoad()
	}
}

// restoreAvailability applies the availability that was set before this start.
func (a *Agent) restoreAvailability() {
	s := &a.settings.Values
	if s.Available == nil {
		return
	}

	if hasPassed(s.Until) {
		s.EndUnavailable()
	}
	a.health = doctor.NewHealth(*s.Available)
	if *s.Available || !a.cfg.has(membership.RoleWorker) {
		return
	}

	const text = "agent: this worker gets no tasks, because it was set unavailable before this start; to change that: scagent available on"
	if s.Until.IsZero() {
		a.logger.Warn(text)
		return
	}
	a.logger.Warn(text, "until", s.Until.Format(time.RFC3339))
}

// restoreRejections makes a new worker reject the tasks that it rejected before this start.
func (a *Agent) restoreRejections() {
	available, _ := a.health.Wanted()
	a.worker.SetAvailable(available)

	if a.settings.Vacated {
		a.worker.Vacate(tasks.ID{})
	}
}

// planStoredReturn starts the timer for a time out of use that was set before this start.
func (a *Agent) planStoredReturn() {
	a.settings.View(func(s *state.Values) { a.planReturnLocked(s.Until) })
}

// cancelReturn stops that timer, and waits if it has just fired.
func (a *Agent) cancelReturn() {
	a.settings.View(func(*state.Values) { a.planReturnLocked(time.Time{}) })
}

// returnCheckEvery is how often the agent compares the end of the time out of use with the clock. One timer
// is not enough, because it stands still while the host is suspended.
const returnCheckEvery = 30 * time.Second

// planReturnLocked replaces the timer that makes the worker available; a zero time only stops it. The caller holds the lock
// of the settings.
func (a *Agent) planReturnLocked(until time.Time) {
	a.returnAt.Store(until)
	if a.returnTimer != nil {
		a.returnTimer.Stop()
	}
	if !until.IsZero() && a.ctx.Err() == nil {
		a.returnTimer = time.AfterFunc(min(time.Until(until), returnCheckEvery), a.returnIfDue)
	}
}

// errNotDue keeps returnIfDue from writing the settings.
var errNotDue = errors.New("the worker stays out of use")

// returnIfDue makes the worker available if its time out of use has ended. A worker that drains continues to do so.
func (a *Agent) returnIfDue() {
	err := a.settings.Change(func(s *state.Values) error {
		if a.ctx.Err() != nil || !hasPassed(s.Until) {
			a.planReturnLocked(s.Until)
			return errNotDue
		}

		s.EndUnavailable()
		a.planReturnLocked(s.Until)
		if a.worker != nil {
			a.worker.Reopen()
		}
		a.enforceAvailability(true)
		a.health.EndUnavailable()
		a.logger.Info("agent: this worker is available again, because its time out of use has ended")
		return nil
	})

	if err != nil && !errors.Is(err, errNotDue) { // the next start sees from the old file that the time has passed
		a.logger.Debug("agent: the settings are not stored", "err", err)
	}
}

// unavailableUntil returns when the worker becomes available by itself, or the zero time.
func (a *Agent) unavailableUntil() time.Time {
	until, _ := a.returnAt.Load().(time.Time) // nil before the end of Start
	return until
}

// hasPassed reports whether t is set, and is not in the future.
func hasPassed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }
