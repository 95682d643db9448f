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
}

func (j otherJobs) ScheduleFailed(schedule tasks.ID, run master.Summary) {
	to := tasks.On(j.a.id.id)
	if j.a.term != nil {
		to = tasks.Where(`"master" in role`)
	}
	data := ScheduleFailure{schedule.Short(), run.Run.Short(), cmp.Or(run.Name, run.Line), run.Tasks() - run.Done, run.Tasks()}
	if err := j.a.Send(j.a.ctx, to, EventScheduleFailed, data); err != nil {
		j.a.cfg.Logger.Printf("[WARN] agent: not all members have learnt that a run of a schedule failed: run=%s err=%q", run.Run, err)
	}
}
