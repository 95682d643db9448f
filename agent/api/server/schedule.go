package server

import (
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// findSchedule returns the schedule that an id stands for, or nil. That is the id of its run, or of its only task.
func (h *handler) findSchedule(id tasks.ID, s *schema.RunSummary) *master.Run {
	if s.Queued+s.Cancelled != s.Count { // the tasks of a schedule never run
		return nil
	}

	run, err := h.b.Run(s.Run)
	if err != nil || run.Every() == "" { // the run of an ephemeral task is unknown
		return nil
	}
	if id != s.Run && run.FromInputs() {
		return nil
	}
	return run
}

// describeStart adds the fields of schedules, and of other jobs that have waited, to the overview for an id.
func (h *handler) describeStart(id tasks.ID, o *schema.RunOverview) (err error) {
	schedule := h.findSchedule(id, &o.RunSummary)
	if schedule == nil {
		if o.Several {
			err = h.addWorkersWithoutTask(o.Run, o)
		}
		return err
	}

	last, err := schedule.LastRun()
	if err != nil {
		return h.unknown(id, err)
	}
	o.Schedule = &schema.Schedule{Every: schedule.Every(), LastRun: last}

	if !last.IsZero() && schedule.Several() && !schedule.FromInputs() {
		err = h.addWorkersWithoutTask(last, o)
	}
	return err
}

// addWorkersWithoutTask adds the workers that were absent or left out when a run started. A run that was removed has none.
func (h *handler) addWorkersWithoutTask(id tasks.ID, o *schema.RunOverview) error {
	run, err := h.b.Run(id)
	if err != nil {
		return ignoreUnknown(err)
	}

	missing, start, err := run.MissingAtStart()
	if err != nil {
		return ignoreUnknown(err)
	}
	o.Missing = each(missing, func(a master.Missing) schema.MissingWorker { return missingWorker(a, a.Before(start)) })

	o.LeftOut, err = run.LeftOutAtStart()
	return ignoreUnknown(err)
}

func ignoreUnknown(err error) error {
	if errors.Is(err, tasks.ErrUnknown) {
		return nil
	}
	return err
}

func missingWorker(a master.Missing, text string) schema.MissingWorker {
	status := "failed"
	if a.Left {
		status = "left"
	}
	return schema.MissingWorker{ID: a.ID, Name: a.Name, Status: status, Since: schema.Time{Time: a.At}, Text: tasks.Clean(text)}
}

// retrySchedule runs a schedule now. It answers nothing for a dry run, for a cancelled schedule and for other jobs.
func (h *handler) retrySchedule(w http.ResponseWriter, r *http.Request, id tasks.ID, c *retryChanges) (answered bool, err error) {
	if c.dryRun {
		return false, nil
	}

	s, _, err := h.b.Overview(id)
	if err != nil {
		return false, nil // the caller meets the same error, and explains it
	}

	summary := summaryOf(s)
	schedule := h.findSchedule(id, &summary)
	if schedule == nil {
		return false, nil
	}

	run, err := schedule.RunNow(r.Context(), h.scheduleChanges(r, schedule, c))
	switch {
	case errors.Is(err, master.ErrNoSchedule):
		return false, nil
	case errors.Is(err, master.ErrNotNow):
		return true, &schema.Error{Code: schema.CodeNotRepeatable, Message: err.Error(), Status: http.StatusConflict}
	case err != nil:
		return true, err
	}

	first, err := accepted(run, nil)
	return true, answer(w, first, err)
}

// scheduleChanges returns how the run that a user asks for differs from its schedule.
func (h *handler) scheduleChanges(r *http.Request, schedule *master.Run, c *retryChanges) master.Changes {
	changeRun := func(s *tasks.Submission) error {
		s.Target = c.target.Apply(s.Target)
		if schedule.FromInputs() {
			return c.changeBatchOptions(r, &s.Options)
		}
		return h.changeSubmission(r, s, c)
	}

	changeInput := func(index uint32, t *tasks.Task) error {
		return filesGone(h.changeTask(r.Context(), t, index, c))
	}
	return master.Changes{Run: changeRun, Input: changeInput}
}
