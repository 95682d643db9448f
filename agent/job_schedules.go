package agent

import (
	"cmp"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
)

// EventScheduleFailed is the name of the event that is sent when a run of a schedule ends without
// success. Its data is a ScheduleFailure. The event goes to the agent that stores the schedule or,
// with keepers, to every member with the master role.
const EventScheduleFailed = "schedule.failed"

// ScheduleFailure is the data of an EventScheduleFailed event. Its IDs are in the short form of
// tasks.ID.Short, because a full ID gives access to the job.
type ScheduleFailure struct {
	// Schedule is the ID of the schedule.
	Schedule string `json:"schedule"`
	// Run is the ID of the failed run, or empty if the run never started.
	Run string `json:"run"`
	// Name is the schedule's name, or its command if it has no name.
	Name string `json:"name"`
	// Failed is how many of the run's tasks didn't succeed.
	Failed int `json:"failed"`
	// Tasks is the total number of tasks in the run.
	Tasks int `json:"tasks"`

	// Reason says why the first of the failed tasks failed.
	Reason string `json:"reason"`
	// Host is the name of that task's worker. If the task never got a worker, Host lists the
	// unavailable workers among those that the schedule names, separated by commas, or all of them
	// if none is unavailable. It is empty if the schedule names no workers, or the run never started.
	Host string `json:"host"`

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

// shownID returns the ID that `scagent submit` printed for a job. That is the task's ID for a
// single-task job, and otherwise the job's own ID.
func (j otherJobs) shownID(run tasks.ID) tasks.ID {
	if s, only, err := j.a.master.Overview(run); err == nil && !s.Several && len(only) == 1 {
		return only[0].ID
	}
	return run
}
