package wording

import (
	"fmt"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/calendar"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// maxHoldersNamed is the maximum number of owners that Holders lists by name.
const maxHoldersNamed = 3

// Wait returns a one-line explanation of why a task is waiting, or "" if w is nil.
func Wait(w *tasks.Wait) string {
	switch {
	case w == nil:
		return ""
	case w.Schedule != nil:
		return scheduleLine(w)
	case w.Bound && (w.Code == tasks.WaitResource || w.Code == tasks.WaitBacklog):
		return "it " + reason(w) + Holders(w.Holders) // the web page puts its own verb before this one
	case w.Bound:
		return reason(w) + Holders(w.Holders)
	case w.Matching > 0:
		return amongWorkers(w)
	}
	return reason(w) + Holders(w.Holders)
}

// scheduleLine describes the state of a schedule and its earlier runs. Any hint is moved to the
// end.
func scheduleLine(w *tasks.Wait) string {
	const marker = "; hint: "
	state, hint, hasHint := strings.Cut(reason(w), marker)

	line := fmt.Sprintf("every %s: %s%s", w.Schedule.Every, state, earlierRuns(w.Schedule))
	if hasHint {
		line += marker + hint
	}
	return line
}

// reason returns the main part of the message, which depends on w.Code.
func reason(w *tasks.Wait) string {
	switch w.Code {
	case tasks.WaitTime:
		return "it starts at " + calendar.Format(w.At)
	case tasks.WaitSchedule:
		if w.Detail != "" {
			return "due since " + calendar.Format(w.At) + ", but " + w.Detail
		}
		return "next at " + calendar.Format(w.At)
	case tasks.WaitJob:
		if w.Detail != "" {
			return job(w) + ": " + w.Detail
		}
		return job(w) + " hasn't ended yet"
	case tasks.WaitJobAnswer:
		return job(w) + ": its agent hasn't answered yet"
	case tasks.WaitHeld:
		if w.Detail != "" {
			return "it is held, because " + w.Detail + "; hint: release it with: scagent change -release " + w.Job.Short()
		}
		return "it is held; hint: release it with: scagent change -release " + w.Job.Short()
	case tasks.WaitSelection:
		return "its workers are being selected"

	case tasks.WaitTurn:
		return "other tasks of the job are ahead of it"
	case tasks.WaitRetryDelay:
		text := "its last attempt failed, and it will be retried after a delay"
		if time.Until(w.At) >= time.Minute {
			return text + ", at " + calendar.Format(w.At)
		}
		return text
	case tasks.WaitLimit:
		return limitInUse(w.Limit)
	case tasks.WaitDisk:
		return "the agent's disk is too full for this job's files; hint: free some space with: scagent fetch"
	case tasks.WaitFiles:
		return phrase.FilesWaitText + w.Host
	case tasks.WaitSetAside:
		return "this version of scagent can't read the job; " +
			"hint: start the agent with the newer version that stored it, or submit the job again"

	case tasks.WaitHolder:
		return fmt.Sprintf("worker %q has temporary files of job %s, but isn't answering", w.Worker, w.Job.Short())
	case tasks.WaitRemake:
		if w.Detail != "" {
			return fmt.Sprintf("temporary files of job %s are missing: %s", w.Job.Short(), w.Detail)
		}
		return fmt.Sprintf("temporary files of job %s were lost and are being recreated", w.Job.Short())

	case tasks.WaitSpread:
		return "each matching worker already has a task of this job"
	case tasks.WaitAvoided:
		return whatFailed(w) + " failed on " + allOf(w.Avoided, "matching worker")
	case tasks.WaitSlots:
		return busySlots(w)
	case tasks.WaitResource:
		return resourceInUse(w.Resource, w.Worker)
	case tasks.WaitSpace:
		if !w.Job.IsZero() {
			return "waits for disk space on " + w.Worker + ", behind " + job(w)
		}
		return "waits for disk space on " + w.Worker + ", where its files don't fit beside those of the running tasks"
	case tasks.WaitBacklog:
		return fmt.Sprintf("waits until %s has sent the files of %d earlier %s", w.Worker, w.Backlog, phrase.Plural(w.Backlog, "task", "tasks"))

	case tasks.WaitWorkerQueue:
		if r := w.Resource; r != nil {
			return fmt.Sprintf("it is next on worker %q, which is short of %s: %s of %s in use%s", w.Worker, r.Name, r.Used, r.Total, usedBy(r))
		}
		if w.Need != "" && w.Holders == nil {
			return fmt.Sprintf("it is next on worker %q, and waits there for slots or %s", w.Worker, w.Need)
		}
		return fmt.Sprintf("it is next on worker %q, where all slots are busy", w.Worker)
	case tasks.WaitWorkerUnreached:
		if w.Detail != "" && !w.Bound {
			return fmt.Sprintf("worker %q hasn't answered yet, and %s", w.Worker, w.Detail)
		}
		return fmt.Sprintf("worker %q hasn't answered yet", w.Worker)
	case tasks.WaitWorkerAway:
		return fmt.Sprintf("worker %q is down", w.Worker)
	case tasks.WaitWorkerDraining:
		return fmt.Sprintf("worker %q is draining", w.Worker)
	case tasks.WaitWorkerUnavailable:
		return fmt.Sprintf("worker %q is unavailable", w.Worker)
	}
	return w.Detail
}

func limitInUse(use *tasks.LimitUse) string {
	if use == nil {
		return "a limit has been reached"
	}

	text := "limit " + use.Limit.String()
	switch {
	case use.Used < use.Limit.N:
		return text + ": other tasks are ahead of it"
	case !use.FreeAt.IsZero() && use.Limit.Per >= time.Minute:
		return text + " is reached until " + calendar.Format(use.FreeAt.Local())
	case use.Limit.Per > 0:
		return fmt.Sprintf("%s is reached: %d started recently", text, use.Used)
	}
	return fmt.Sprintf("%s is reached: %d running", text, use.Used)
}

func job(w *tasks.Wait) string { return "job " + w.Job.Short() + inParentheses(w.JobName) }

// runResults maps the result of a schedule's last run to the words that describe it.
var runResults = map[tasks.RunResult]string{
	"":               "has not ended",
	tasks.RunDone:    "done",
	tasks.RunFailed:  "failed",
	tasks.RunRemoved: "was removed",
}

// earlierRuns summarizes a schedule's earlier runs, as a suffix for its status message.
func earlierRuns(s *tasks.ScheduleState) string {
	line := ""
	if s.Failed > 0 && s.LastResult != tasks.RunFailed { // the last run alone wouldn't reveal these failures
		line += fmt.Sprintf("; %d failed, the latest at %s", s.Failed, calendar.Format(s.LastFailure))
	}
	if !s.LastRun.IsZero() {
		line += fmt.Sprintf("; last %s %s", s.LastRun.Short(), runResults[s.LastResult])
	}
	if s.LeftOut > 0 {
		line += fmt.Sprintf("; %d left out", s.LeftOut)
	}

	switch {
	case s.MissedMore:
		line += fmt.Sprintf("; at least %d missed", s.Missed)
	case s.Missed > 0:
		line += fmt.Sprintf("; %d missed", s.Missed)
	}

	return line
}

// amongWorkers returns the message for a task that can run on any matching worker and is waiting
// for one.
func amongWorkers(w *tasks.Wait) string {
	line := reason(w)
	if others := w.Matching - 1; others > 0 && w.Code != tasks.WaitSlots {
		line += fmt.Sprintf(", and %d other %s busy", others, phrase.Plural(others, "worker is", "workers are"))
	}

	line += Holders(w.Holders)
	if w.Avoided > 0 {
		line += fmt.Sprintf(", and %s failed on %d more", whatFailed(w), w.Avoided)
	}
	return line
}

// whatFailed says what has failed on the workers that a task avoids, such as "the setup or the
// program".
func whatFailed(w *tasks.Wait) string {
	if w.SetupFailed {
		return "the setup or the program"
	}
	return "the task or its program"
}

func busySlots(w *tasks.Wait) string {
	const noun = "matching worker"
	switch {
	case w.Bound:
		return fmt.Sprintf("all slots are busy on worker %q", w.Worker)
	case w.AllSlots && w.Matching > 1:
		return NoneOf(w.Matching, noun) + " is idle"
	case w.AllSlots:
		return "the only matching worker isn't idle"
	case w.Slots > 1 && w.Matching > 1:
		return fmt.Sprintf("%s has %d free slots", NoneOf(w.Matching, noun), w.Slots)
	case w.Slots > 1:
		return fmt.Sprintf("the only matching worker has fewer than %d free slots", w.Slots)
	case w.Matching == 0:
		return "all slots are busy"
	}
	return "all slots are busy on " + allOf(w.Matching, noun)
}

func resourceInUse(r *tasks.ResourceUse, worker string) string {
	return fmt.Sprintf("waits for %s: %s of %s in use on %s%s", r.Name, r.Used, r.Total, worker, usedBy(r))
}

// usedBy names the owners that use a resource or, if they aren't given, the tasks. It returns "" if
// neither is known.
func usedBy(r *tasks.ResourceUse) string {
	var users []string
	switch {
	case len(r.Holders) == 1:
		users = []string{r.Holders[0].Owner}
	case len(r.Holders) > 1:
		for _, h := range r.Holders[:min(len(r.Holders), maxHoldersNamed)] {
			users = append(users, h.Owner+inParentheses(h.Amount))
		}
	case len(r.Tasks) > 0:
		for _, id := range r.Tasks {
			users = append(users, id.Short())
		}
	default:
		return ""
	}

	if len(r.Holders) > maxHoldersNamed || r.Holders == nil && r.MoreTasks {
		users = append(users, "…")
	}
	return " by " + strings.Join(users, ", ")
}

// Holders lists the owners that use the most slots, in parentheses, for appending to a wait
// message. It returns "" if there are none.
func Holders(holders []tasks.SlotHolder) string {
	var parts []string
	for _, h := range holders[:min(len(holders), maxHoldersNamed)] {
		parts = append(parts, fmt.Sprintf("%s uses %d", h.Owner, h.Slots))
	}
	if more := len(holders) - len(parts); more > 0 {
		parts = append(parts, fmt.Sprintf("and %d more %s", more, phrase.Plural(more, "owner", "owners")))
	}
	return inParentheses(strings.Join(parts, ", "))
}

// inParentheses returns remark in parentheses after a space, or "" if remark is empty.
func inParentheses(remark string) string {
	if remark == "" {
		return ""
	}
	return " (" + remark + ")"
}
