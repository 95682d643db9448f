package tasks

import (
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Start delays a job until a given time or until other jobs have ended, or repeats it on a
// schedule; see Options.Start. It must not be modified after the submission.
type Start struct {
	After    []ID // tasks and jobs that must succeed first; if one doesn't, this job is cancelled
	AfterAny []ID // tasks and jobs that must end first, in any state
	// Files lists the jobs in After and AfterAny whose files the tasks use through Task.JobInputs.
	// It is needed only for a batch, because Submit fills it in from the task.
	Files []ID

	At time.Time // the earliest time at which the job starts
	// Every makes the job a schedule, which starts a copy of the job each time that it is due. It
	// is a duration such as "15m", or a five-field cron expression. If At is set, the first copy
	// starts then, or with a cron expression at the first matching time from then on.
	Every string
	Zone  string // the time zone for Every, such as Europe/Berlin; default: the agent's

	// ExactZone is set only by scagent. It is false in a stored schedule whose Zone may be just the
	// UTC offset that its host had at the submission.
	ExactZone bool `codec:",omitempty"`

	Schedule ID // set only by scagent: the schedule that started this job

	// Program is set only by agent.Every. It is the Config.Program of the Go program that created
	// the schedule.
	Program string `codec:",omitempty"`
}

// JobInput selects output files of an earlier job as inputs for a task; see Task.JobInputs.
type JobInput struct {
	Job     ID     `json:"job"`     // must be listed in Start.After or Start.AfterAny
	Pattern string `json:"pattern"` // a pattern as in Task.Outputs

	// ForSetup gives the files to the task's Setup, by adding them to Setup.Inputs. It applies only
	// if Setup.Apart is set.
	ForSetup bool `json:"for_setup,omitempty"`
}

// Pace limits how many tasks of a job run at once, and says when the job stops early; see
// Options.Pace. It must not be modified after the submission, but Change.AtOnce overrides its
// limit.
type Pace struct {
	Limit int           // how many tasks may run at once; 0 means no limit
	Share int           // the limit as a percentage of the job's tasks; overrides Limit
	Pause time.Duration // the delay between a task's end and its successor's start; the limit then defaults to 1
	Halt  Halt
}

func (p *Pace) hasNegativeField() bool {
	return p.Limit < 0 || p.Share < 0 || p.Pause < 0
}

// AtOnce returns how many tasks may run at once in a job that has the given number of tasks.
func (p *Pace) AtOnce(tasks int) int {
	switch {
	case p.Share > 0:
		return max(1, tasks*p.Share/100)
	case p.Limit > 0:
		return p.Limit
	case p.Pause > 0:
		return 1
	}
	return tasks
}

// Halt is a condition that stops a job early, such as "after three failures". Once it is met, the
// job starts no more tasks. The zero Halt is never met.
type Halt struct {
	Now     bool   // also stop the running tasks
	What    string // which tasks to count: "fail", "success" or "done" (all that have ended)
	Count   int    // halt at this many tasks; if it is 0, Percent applies
	Percent int    // halt at this percentage of all tasks
}

// ParseHalt parses a condition as the flag -halt takes it, such as "now,fail=1" or "soon,done=10%".
// The first word is now or soon, the second is fail, success or done, and the number may be a
// percentage. "never" gives the zero Halt, and anything else is an error.
func ParseHalt(s string) (h Halt, err error) {
	if s == "never" {
		return h, nil
	}

	when, rest, _ := strings.Cut(s, ",")
	what, number, _ := strings.Cut(rest, "=")
	count, percent, err := text.ParseShare(number)

	validWhen := when == "now" || when == "soon"
	validWhat := what == "fail" || what == "success" || what == "done"
	validNumber := err == nil && percent <= 100
	if !validWhen || !validWhat || !validNumber {
		return Halt{}, errors.New("expected never, or a condition such as now,fail=1, soon,fail=10%, now,success=1 or soon,done=5")
	}
	return Halt{Now: when == "now", What: what, Count: count, Percent: percent}, nil
}

// Text formats the condition as ParseHalt reads it, or returns "" for the zero Halt.
func (h Halt) Text() string {
	if h.What == "" {
		return ""
	}

	when := "soon"
	if h.Now {
		when = "now"
	}

	if h.Percent > 0 {
		return fmt.Sprintf("%s,%s=%d%%", when, h.What, h.Percent)
	}
	return fmt.Sprintf("%s,%s=%d", when, h.What, h.Count)
}

// WithTotal returns h with Percent converted to a Count, for a job with total tasks. If total is
// -1, meaning unknown, it returns h unchanged.
func (h Halt) WithTotal(total int) Halt {
	if h.Percent > 0 && total >= 0 {
		// The share is rounded up, in two parts so that the product cannot overflow.
		count := total/100*h.Percent + (total%100*h.Percent+99)/100
		h.Count = max(1, count)
		h.Percent = 0
	}
	return h
}

// Reached returns a message such as "halted after 3 tasks succeeded" if the condition is met, and
// "" otherwise. The arguments count the job's tasks, and total is -1 if it isn't known yet.
func (h Halt) Reached(failed, ended, total int) string {
	limit := h.WithTotal(total).Count
	switch {
	case limit == 0:
	case h.What == "success" && ended-failed >= limit:
		return fmt.Sprintf("%s%d %s succeeded", phrase.HaltedPrefix, limit, phrase.Plural(limit, "task", "tasks"))
	case h.What == "done" && ended >= limit:
		return fmt.Sprintf("%s%d %s ended", phrase.HaltedPrefix, limit, phrase.Plural(limit, "task", "tasks"))
	case h.What == "fail" && failed >= limit:
		return fmt.Sprintf("%s%d of %d tasks failed", phrase.HaltedPrefix, failed, ended)
	}
	return ""
}
