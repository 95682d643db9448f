package jobs

import (
	"context"
	"errors"
	"net/http"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// findSchedule returns the schedule that id refers to, or nil if it isn't one. id may be the
// schedule's run or its only task.
func (svc *Service) findSchedule(id tasks.ID, s *api.RunSummary) *master.Run {
	if s.Queued+s.Cancelled != s.Count { // the tasks of a schedule never run
		return nil
	}

	run, err := svc.backend.Run(s.Run)
	if err != nil || run.Every() == "" { // the run of an ephemeral task is unknown
		return nil
	}
	if id != s.Run && run.FromInputs() {
		return nil
	}
	return run
}

// markScheduledRuns sets ScheduledBy in a list. It reads the record of each ended run.
func (svc *Service) markScheduledRuns(list []api.RunSummary) {
	for i := range list {
		run, err := svc.backend.Run(list[i].Run)
		if err == nil && run.Options.Start != nil { // Run fails for an ephemeral run, or one removed meanwhile
			list[i].ScheduledBy = run.Options.Start.Schedule
		}
	}
}

// describeStart adds details about how a job starts to its overview: the schedule, if id refers to
// one, and the workers that got no task when the job started.
func (svc *Service) describeStart(id tasks.ID, o *api.RunOverview) (err error) {
	schedule := svc.findSchedule(id, &o.RunSummary)
	if schedule == nil {
		if o.Several {
			err = svc.addWorkersWithoutTask(o.Run, o)
		}
		return err
	}

	last, err := schedule.LastRun()
	if err != nil {
		return svc.unknown(id, err)
	}
	o.Schedule = &api.Schedule{Every: schedule.Every(), LastRun: last, Program: schedule.Options.Start.Program}

	if !last.IsZero() && schedule.Several() && !schedule.FromInputs() {
		err = svc.addWorkersWithoutTask(last, o)
	}
	return err
}

// addWorkersWithoutTask adds the workers that were absent or left out when a run started. A run that was removed has none.
func (svc *Service) addWorkersWithoutTask(id tasks.ID, o *api.RunOverview) error {
	run, err := svc.backend.Run(id)
	if err != nil {
		return ignoreUnknown(err)
	}

	missing, start, err := run.MissingAtStart()
	if err != nil {
		return ignoreUnknown(err)
	}
	o.Missing = each(missing, func(a master.Missing) api.MissingWorker { return missingWorker(a, a.Before(start)) })

	o.LeftOut, err = run.LeftOutAtStart()
	if err != nil {
		return ignoreUnknown(err)
	}

	o.LeftOutWorkers, err = run.LeftOutWorkersAtStart()
	return ignoreUnknown(err)
}

func ignoreUnknown(err error) error {
	if errors.Is(err, tasks.ErrUnknown) {
		return nil
	}
	return err
}

func missingWorker(a master.Missing, text string) api.MissingWorker {
	status := "failed"
	if a.Left {
		status = "left"
	}
	return api.MissingWorker{ID: a.ID, Name: a.Name, Status: status, Since: api.Time{Time: a.At}, Text: phrase.Clean(text)}
}

// runSchedule runs a schedule now. It returns nil for a cancelled schedule and for other jobs.
func (svc *Service) runSchedule(ctx context.Context, id tasks.ID, c *retryChanges) (*master.Run, error) {
	s, _, err := svc.backend.Overview(id)
	if err != nil {
		return nil, nil // the caller will hit the same error, and explain it
	}

	summary := summaryOf(s)
	schedule := svc.findSchedule(id, &summary)
	if schedule == nil {
		return nil, nil
	}

	run, err := schedule.RunNow(ctx, svc.scheduleChanges(ctx, schedule, c))
	switch {
	case errors.Is(err, master.ErrNoSchedule):
		return nil, nil
	case errors.Is(err, master.ErrNotNow):
		return nil, &api.Error{Code: api.CodeNotRepeatable, Message: err.Error(), Status: http.StatusConflict}
	case err != nil:
		return nil, err
	}
	return run, nil
}

// scheduleChanges returns the functions that apply a retry's changes when a user runs a schedule
// immediately.
func (svc *Service) scheduleChanges(ctx context.Context, schedule *master.Run, c *retryChanges) master.Changes {
	changeRun := func(s *tasks.Submission) (err error) {
		if err := c.changeTarget(&s.Target); err != nil {
			return err
		}

		if schedule.FromInputs() {
			err = c.changeBatchOptions(ctx, &s.Options)
		} else {
			err = svc.changeSubmission(ctx, s, c)
		}
		if err != nil {
			return err
		}
		return endUpload(ctx)
	}

	changeInput := func(index uint32, t *tasks.Task) error {
		return filesGone(svc.changeInput(ctx, t, index, c))
	}
	return master.Changes{Run: changeRun, Input: changeInput}
}
