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

// SetAvailable sets whether this node's worker gets new tasks. Running tasks continue.
// SetAvailable(true) also undoes Drain.
func (a *Agent) SetAvailable(available bool) error {
	_, err := a.ChangeAvailability(api.AvailableRequest{Available: &available})
	return err
}

// ChangeAvailability is like SetAvailable, but can also move the running tasks to other workers
// (r.Now), and make the worker available again after a set time (r.ForSeconds). Each call replaces
// the effect of earlier ones. It returns an error if r is invalid.
//
// It doesn't wait for the stopped tasks to end. TasksHere lists them until they have.
func (a *Agent) ChangeAvailability(r api.AvailableRequest) (api.Availability, error) {
	if err := a.running(); err != nil {
		return api.Availability{}, err
	}
	if err := r.Check(); err != nil {
		return api.Availability{}, err
	}

	answer := requestedAvailability(r)
	err := a.settings.Change(func(s *state.Values) error {
		available := answer.Available
		s.Available = &available
		s.Vacated = r.Now
		s.Until = answer.Until

		if available { // a local request overrides one from another member
			s.Remote = nil
		}
		a.enforceAvailability(available)
		a.health.SetAvailable(available)
		if available {
			a.health.SetRemotelyAvailable(true)
		}

		a.applyOutageLocked(s, r, &answer)
		return nil
	})
	return answer, err
}

// errSetLocally is returned to a member that tries to make this host available after it was made
// unavailable locally.
var errSetLocally = errors.New("it was made unavailable on the host itself; hint: run this on that host: scagent available on")

// changeRemoteAvailability applies an availability request from another member. It can't undo a
// local request.
func (a *Agent) changeRemoteAvailability(r api.AvailableRequest) (api.Availability, error) {
	answer := requestedAvailability(r)
	var staysOut bool

	err := a.settings.Change(func(s *state.Values) error {
		s.Remote = nil
		if !answer.Available {
			s.Remote = &state.Outage{Vacated: r.Now, Until: answer.Until}
		}

		available, draining := a.health.WantedLocally()
		staysOut = !available || draining
		a.enforceAvailability(available && answer.Available)
		a.health.SetRemotelyAvailable(answer.Available)

		a.applyOutageLocked(s, r, &answer)
		return nil
	})

	if err == nil && answer.Available && staysOut {
		err = errSetLocally
	}
	return answer, err
}

func requestedAvailability(r api.AvailableRequest) api.Availability {
	answer := api.Availability{Available: *r.Available}
	if r.ForSeconds > 0 {
		answer.Until = time.Now().UTC().Add(time.Duration(math.Ceil(r.ForSeconds * float64(time.Second))))
	}
	return answer
}

// applyOutageLocked sets the timer that makes the worker available again, and stops the running
// tasks if r.Now is set. It fills in the rest of answer. The caller must hold the settings lock.
func (a *Agent) applyOutageLocked(s *state.Values, r api.AvailableRequest, answer *api.Availability) {
	a.planReturnLocked(s)
	answer.Until = a.unavailableUntil()

	switch {
	case a.worker == nil:
	case r.Now:
		v := a.worker.Vacate(r.Spare)
		answer.Stopping = v.Stopped
		answer.AtMostOnce = v.AtMostOnce
		a.logger.Info("agent: this worker is now unavailable, and is stopping its tasks", "tasks", v.Stopped)
	case !s.RejectsForced():
		a.worker.Reopen()
	}
}

// enforceAvailability passes the availability to the worker, and sends it directly to the connected
// masters, because gossip may be late or lost.
func (a *Agent) enforceAvailability(available bool) {
	if a.worker != nil {
		a.worker.SetAvailable(available)
		a.hub.SendLoad()
	}
}

// restoreAvailability applies the availability that was set before this start.
func (a *Agent) restoreAvailability() {
	s := &a.settings.Values
	endPassedOutages(s)

	if s.Available != nil {
		a.health = doctor.NewHealth(*s.Available)
	}
	if s.Remote != nil {
		a.health.RestoreRemoteUnavailable()
	}

	wasSetUnavailable := s.Remote != nil || s.Available != nil && !*s.Available
	if !wasSetUnavailable || !a.cfg.has(membership.RoleWorker) {
		return
	}

	const text = "agent: this worker is still marked unavailable, so it gets no tasks (undo this with: scagent available on)"
	if until := a.returnTime(s); !until.IsZero() {
		a.logger.Warn(text, "until", until.Format(time.RFC3339))
		return
	}
	a.logger.Warn(text)
}

// endPassedOutages clears the local and the remote "unavailable" setting if they have expired, and
// reports which it has cleared.
func endPassedOutages(s *state.Values) (local, remote bool) {
	if local = hasPassed(s.Until); local {
		s.EndUnavailable()
	}
	if remote = s.Remote != nil && hasPassed(s.Remote.Until); remote {
		s.Remote = nil
	}
	return local, remote
}

// returnTime returns when the worker becomes available by itself, or the zero time.
func (a *Agent) returnTime(s *state.Values) time.Time {
	available, _ := a.health.WantedLocally()
	switch {
	case s.Remote == nil:
		return s.Until
	case s.Remote.Until.IsZero() || !available && s.Until.IsZero():
		return time.Time{}
	case s.Until.After(s.Remote.Until):
		return s.Until
	}
	return s.Remote.Until
}

// restoreRejections makes a new worker reject the tasks that it rejected before this start.
func (a *Agent) restoreRejections() {
	available, _ := a.health.Wanted()
	a.worker.SetAvailable(available)

	if a.settings.RejectsForced() {
		a.worker.Vacate(tasks.ID{})
	}
}

// planStoredReturn starts the timer that makes the worker available again, if it was made
// unavailable for a limited time before this start.
func (a *Agent) planStoredReturn() {
	a.settings.View(a.planReturnLocked)
}

// cancelReturn stops the timer that makes the worker available again. If the timer has just fired,
// it waits for the callback.
func (a *Agent) cancelReturn() {
	a.settings.View(func(*state.Values) { a.planReturnLocked(&state.Values{}) })
}

// returnCheckEvery is how often the agent checks whether it is time to make the worker available
// again. One long timer isn't enough, because timers stand still while the host is suspended.
const returnCheckEvery = 30 * time.Second

// planReturnLocked sets the timer for the next "unavailable" setting in s to expire, replacing any
// earlier timer. The caller must hold the settings lock.
func (a *Agent) planReturnLocked(s *state.Values) {
	a.returnAt.Store(a.returnTime(s))
	if a.returnTimer != nil {
		a.returnTimer.Stop()
	}

	next := s.Until
	if r := s.Remote; r != nil && !r.Until.IsZero() && (next.IsZero() || r.Until.Before(next)) {
		next = r.Until
	}
	if !next.IsZero() && a.ctx.Err() == nil {
		a.returnTimer = time.AfterFunc(min(time.Until(next), returnCheckEvery), a.returnIfDue)
	}
}

// errNotDue keeps returnIfDue from writing the settings.
var errNotDue = errors.New("the worker stays out of use")

// returnIfDue makes the worker available again if its "unavailable" setting has expired. A draining
// worker keeps draining.
func (a *Agent) returnIfDue() {
	err := a.settings.Change(func(s *state.Values) error {
		defer a.planReturnLocked(s)
		if a.ctx.Err() != nil {
			return errNotDue
		}

		local, remote := endPassedOutages(s)
		if !local && !remote {
			return errNotDue
		}

		if a.worker != nil && !s.RejectsForced() {
			a.worker.Reopen()
		}
		wasAvailableLocally, _ := a.health.WantedLocally()
		available := (local || wasAvailableLocally) && s.Remote == nil
		a.enforceAvailability(available)

		if local {
			a.health.EndUnavailable()
		}
		if remote {
			a.health.EndRemoteUnavailable()
		}
		if available {
			a.logger.Info("agent: this worker is available again, as scheduled")
		}
		return nil
	})

	if err != nil && !errors.Is(err, errNotDue) { // harmless, because the next start sees that the saved time has passed
		a.logger.Debug("agent: can't save the settings", "err", err)
	}
}

// unavailableUntil returns when the worker becomes available by itself, or the zero time.
func (a *Agent) unavailableUntil() time.Time {
	until, _ := a.returnAt.Load().(time.Time) // nil before the end of Start
	return until
}

// hasPassed reports whether t is set, and is not in the future.
func hasPassed(t time.Time) bool { return !t.IsZero() && !time.Now().Before(t) }
