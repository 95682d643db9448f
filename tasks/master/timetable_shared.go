package master

import (
	"cmp"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/timetable"
	"github.com/scagent/scagent/tasks/syntax/calendar"
)

// Several masters may each have a copy of one schedule, as the replicas of a Go program do. This
// file lets their agents read the copies, and give them the same times.

// Due describes a scheduled time that has come; see Config.ClaimRun.
type Due = timetable.Due

// Times says when the runs of a schedule are due, apart from its expression.
type Times struct {
	Origin time.Time `json:"origin"`         // intervals count from here
	Zone   string    `json:"zone,omitempty"` // the zone of a cron expression

	// RunsAtOrigin is true if Origin is a tasks.Start.At. Otherwise the first run comes after it.
	RunsAtOrigin bool `json:"runs_at_origin,omitempty"`
}

// Done returns the time up to which nothing is due, given the last time that was run or skipped.
// It is zero if the run at the origin is still to come.
func (t Times) Done(last time.Time) time.Time {
	switch {
	case !last.Before(t.Origin):
		return last
	case t.RunsAtOrigin:
		return time.Time{}
	}
	return t.Origin
}

// Schedule describes an active schedule that has a key, and that a Go program has created.
type Schedule struct {
	Run        *Run
	Submission tasks.Submission // shared with the master, so it must not be modified
	Encoded    []byte           // the submission, for DecodeSchedule
	Times      Times            // as submitted
	Held       bool
	LastRun    tasks.ID
}

// Schedules returns the active schedules of Go programs, or ErrClosed.
func (m *Master) Schedules() (all []Schedule, _ error) {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.closed {
		return nil, ErrClosed
	}

	for _, r := range m.programSchedules {
		if !r.isActiveScheduleLocked() {
			continue
		}

		st := r.extra.start
		stored := record.Run{Spec: st.spec, Target: st.sub.Target, Options: st.sub.Options}
		all = append(all, Schedule{
			Run:        r,
			Submission: st.sub,
			Encoded:    stored.Encode(),
			Times:      r.submittedTimes(),
			Held:       r.onHoldLocked(),
			LastRun:    st.LastRun,
		})
	}
	return all, nil
}

// DecodeSchedule returns a submission that creates another copy of a Schedule. The copy needs
// Run.SetTimes.
func DecodeSchedule(encoded []byte) (tasks.Submission, error) {
	var stored record.Run
	if err := record.Decode(encoded, &stored); err != nil {
		return tasks.Submission{}, err
	}

	s, err := stored.Submission()
	if err != nil || s.Options.Start == nil {
		return s, cmp.Or(err, ErrNoSchedule)
	}

	when := s.Options.Start
	s.Options.Start = &tasks.Start{Every: when.Every, Zone: when.Zone, Program: when.Program}
	s.Options.Round = nil
	s.Options.Request = ""
	return s, nil
}

// SetTimes replaces the times of a schedule, until the master restarts. If the schedule hasn't
// started or skipped a run yet, it continues after last, which may be before its submission.
func (r *Run) SetTimes(t Times, last time.Time) error {
	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	if !r.isActiveScheduleLocked() {
		return ErrNoSchedule
	}

	st := r.extra.start
	if err := st.setTimesLocked(t); err != nil {
		return err
	}
	st.times.ContinueAfterLocked(t.Done(last))
	return nil
}

func (r *Run) submittedTimes() Times {
	when := r.Options.Start
	return Times{
		Origin:       cmp.Or(when.At, r.id.Time()),
		Zone:         r.scheduleZone(when),
		RunsAtOrigin: !when.At.IsZero(),
	}
}

// setTimesLocked creates or updates st.times.
func (st *start) setTimesLocked(t Times) error {
	times, err := calendar.ParseStored(st.run.Every(), t.Zone, t.Origin)
	if err != nil {
		return err
	}

	var first time.Time
	if t.RunsAtOrigin {
		first = t.Origin
	}

	if st.times == nil {
		st.times = st.newTimetableLocked(times)
	}
	st.times.SetTimesLocked(times, first)
	return nil
}

// noteScheduleLocked lists or unlists r, if it is the schedule of a Go program, and calls
// Config.ScheduleChanged.
func (r *Run) noteScheduleLocked() {
	if r.Every() == "" || r.Options.Start.Program == "" || r.Options.Key == "" {
		return
	}

	if r.hasEndedLocked() {
		delete(r.m.programSchedules, r.id)
	} else {
		r.m.programSchedules[r.id] = r
	}

	if changed := r.m.cfg.ScheduleChanged; changed != nil {
		changed()
	}
}
