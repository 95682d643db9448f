package master

import (
	"errors"

	"github.com/scagent/scagent/tasks"
)

// SubmittedTask returns the stored task id as it was submitted. id may also be a run that isn't a
// batch. If the task belongs to a schedule, or to a job that a schedule has started, program is that
// schedule's tasks.Start.Program. The error is ErrNoSubmission if the task isn't in the journal.
func (m *Master) SubmittedTask(id tasks.ID) (t tasks.Task, program string, err error) {
	r, _, err := m.runOf(id)
	if err != nil {
		return t, "", err
	}
	if program, err = r.programOfSchedule(); err != nil {
		return t, "", err
	}

	if t, _, isInBatch := r.StoredTask(id); isInBatch {
		return t, program, nil
	}
	if r.form != durableForm {
		return t, "", ErrNoSubmission
	}

	rec, err := m.archive.Submission(r.id)
	if err != nil {
		return t, "", err
	}
	s, err := rec.Submission()
	return s.Task, program, err
}

// programOfSchedule returns the program of the schedule that r is, or that has started the job of r.
// It returns "" for other runs, and if the schedule was removed.
func (r *Run) programOfSchedule() (string, error) {
	first, err := r.FirstRun()
	if err != nil || first.Options.Start == nil {
		return "", err
	}
	if !isOfSchedule(first.Options) {
		return first.Options.Start.Program, nil
	}

	schedule, err := r.m.Run(first.Options.Start.Schedule)
	if errors.Is(err, tasks.ErrUnknown) {
		return "", nil
	}
	if err != nil {
		return "", err
	}
	return schedule.programOfSchedule()
}
