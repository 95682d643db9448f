package agent

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// EventScheduleFailed is the event for a run of a schedule that has ended without success. Its data is a ScheduleFailure.
// The agent of the schedule gets it; with keepers, every member with the role master does.
const EventScheduleFailed = "schedule.failed"

// ScheduleFailure is the data of EventScheduleFailed. Its ids are short, because whole ids are keys.
type ScheduleFailure struct {
	Schedule string `json:"schedule"`
	Run      string `json:"run"`
	Name     string `json:"name"` // of the schedule, or its command
	Failed   int    `json:"failed"`
	Tasks    int    `json:"tasks"`

	// Reason says why the first of the failed tasks has failed, and Host is the name of its worker. If the task had no
	// worker, Host has the names that the schedule asks for, separated by commas, or is empty.
	Reason string `json:"reason"`
	Host   string `json:"host"`

	// Job is the ID that was printed when the schedule was submitted. It differs from Schedule if each run has a single task.
	Job string `json:"job"`
}

func (j otherJobs) ScheduleFailed(schedule tasks.ID, run master.Summary, first master.Failure) {
	to := tasks.On(j.a.id.ID)
	if j.a.term != nil {
		to = tasks.Where(`"master" in role`)
	}
	if j.a.isCaretaker() {
		to = tasks.On(j.a.host.id.ID)
	}

	data := ScheduleFailure{
		Schedule: schedule.Short(),
		Job:      j.shownID(schedule).Short(),
		Name:     cmp.Or(run.Name, run.Line),
		Failed:   run.Tasks() - run.Done,
		Tasks:    run.Tasks(),
		Reason:   first.Reason,
		Host:     first.Host,
	}
	if hasStarted := !run.Run.IsZero(); hasStarted {
		data.Run = run.Run.Short()
	}

	if err := j.a.Send(j.a.ctx, to, EventScheduleFailed, data); err != nil {
		j.a.logger.Warn("agent: can't tell every member that a scheduled run failed", "run", run.Run, "err", err)
	}
}

// shownID returns the ID that submit printed for a run: its only task's, or else its own.
func (j otherJobs) shownID(run tasks.ID) tasks.ID {
	if s, only, err := j.a.master.Overview(run); err == nil && !s.Several && len(only) == 1 {
		return only[0].ID
	}
	return run
}
