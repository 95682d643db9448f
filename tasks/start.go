package tasks

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"
)

// Start says when a job starts, if not at once. It does not change after the submission.
type Start struct {
	After    []ID // tasks and runs that must have ended with success; otherwise the job is cancelled
	AfterAny []ID // tasks and runs that must have ended
	// Files are those of these jobs whose files tasks name in Task.JobInputs. Submit finds them itself, a batch needs them.
	Files []ID

	At time.Time // not before this time
	// Every makes the job a schedule, which starts a copy of itself at each of its times, beginning with At if that is
	// set. It is a duration such as 15m, or the five fields of cron.
	Every string
	Zone  string // of Every, such as Europe/Berlin. Default: that of the agent

	// ExactZone is false in a stored schedule whose Zone may be only the offset that its host had at the submission.
	// Agents set it.
	ExactZone bool `codec:",omitempty"`

	Schedule ID // the schedule that has started this job; agents set it

	// Releases has, for each job of After and then of AfterAny, the oldest release of scagent that can read it. Agents set it.
	Releases []uint8 `codec:",omitempty"`

	// Program is the Config.Program of the Go program that has made the schedule; agent.Every sets it.
	Program string `codec:",omitempty"`
}

// JobInput names files that an earlier job has made, as inputs of a task.
type JobInput struct {
	Job     ID     `json:"job"`     // one of Start.After or AfterAny
	Pattern string `json:"pattern"` // as in Task.Outputs

	// ForSetup adds the files to the Inputs of the task's Setup, if that is Apart.
	ForSetup bool `json:"for_setup,omitempty"`
}

// Pace says how many tasks of a run go on at once, and when the run gives up. It does not change after the submission;
// a Change overrides its limit.
type Pace struct {
	Limit int           // tasks that run at once; 0: no limit
	Share int           // the same in percent of all tasks of the run
	Pause time.Duration // between the end of a task and the start of the next in its place; without a limit, the limit is 1
	Halt  Halt
}

func (p *Pace) hasNegativeField() bool {
	return p.Limit < 0 || p.Share < 0 || p.Pause < 0
}

// AtOnce returns how many tasks of a run may run at once.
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

// Halt is a condition on which a run starts no more tasks. The zero Halt is never true.
type Halt struct {
	Now     bool   // running tasks are stopped too
	What    string // what is counted: fail, success or done
	Count   int    // the number that halts; 0: see Percent
	Percent int    // of all tasks
}

// ParseHalt reads never or now|soon,fail|success|done=N|N%.
func ParseHalt(s string) (h Halt, err error) {
	if s == "never" {
		return h, nil
	}

	when, rest, _ := strings.Cut(s, ",")
	what, number, _ := strings.Cut(rest, "=")
	count, percent, err := ParseShare(number)

	validWhen := when == "now" || when == "soon"
	validWhat := what == "fail" || what == "success" || what == "done"
	validNumber := err == nil && percent <= 100
	if !validWhen || !validWhat || !validNumber {
		return Halt{}, errors.New("expected never, or a condition such as now,fail=1, soon,fail=10%, now,success=1 or soon,done=5")
	}
	return Halt{Now: when == "now", What: what, Count: count, Percent: percent}, nil
}

// Text returns the condition as ParseHalt reads it, or "" if there is none.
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

// ParseShare reads N or N%. One of the results is 0.
func ParseShare(s string) (count, percent int, err error) {
	digits, isShare := strings.CutSuffix(s, "%")
	n, err := strconv.ParseInt(digits, 10, 32)
	switch {
	case err != nil || n < 1:
		return 0, 0, errors.New("expected a number of at least 1, or a percentage such as 50%")
	case isShare:
		return 0, int(n), nil
	}
	return int(n), 0, nil
}

// HaltedPrefix and NotStartedPrefix begin the text of a task that was cancelled by a Halt, or because its Start cannot come.
const (
	HaltedPrefix     = "halted after "
	NotStartedPrefix = "not started: "
)

// WithTotal returns the condition with a number in place of its share. total is -1 while it is not known.
func (h Halt) WithTotal(total int) Halt {
	if h.Percent > 0 && total >= 0 {
		// The share is rounded up, in two parts so that the product cannot overflow.
		count := total/100*h.Percent + (total%100*h.Percent+99)/100
		h.Count = max(1, count)
		h.Percent = 0
	}
	return h
}

// Reached returns a line about the halt if the condition is true, or "". total is -1 while it is not known.
func (h Halt) Reached(failed, ended, total int) string {
	limit := h.WithTotal(total).Count
	switch {
	case limit == 0:
	case h.What == "success" && ended-failed >= limit:
		return fmt.Sprintf("%s%d %s succeeded", HaltedPrefix, limit, Plural(limit, "task", "tasks"))
	case h.What == "done" && ended >= limit:
		return fmt.Sprintf("%s%d %s ended", HaltedPrefix, limit, Plural(limit, "task", "tasks"))
	case h.What == "fail" && failed >= limit:
		return fmt.Sprintf("%s%d of %d tasks failed", HaltedPrefix, failed, ended)
	}
	return ""
}
