// Package oldtext extracts information from the messages of older agents and records, mostly up to
// release 4, which have no structured fields for it.
//
// No other Go code parses those messages, and agent/ui/page/oldtext.js does the same job for the
// web page. The strings here are copies of what those releases wrote, so they must not follow
// changes in the current wording. New information belongs in a field, not in this package.
package oldtext

import (
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

// Wait parses an older agent's explanation of why a task is waiting. It recognizes a later start, a
// schedule and files that wait for disk space, and returns tasks.WaitOther for the rest. It returns
// nil if text is empty.
func Wait(text string) *tasks.Wait {
	if text == "" {
		return nil
	}
	if strings.HasPrefix(text, "it starts at ") {
		return &tasks.Wait{Code: tasks.WaitTime}
	}
	if host, found := strings.CutPrefix(text, "its files wait for room on the disk of "); found {
		return &tasks.Wait{Code: tasks.WaitFiles, Host: host}
	}

	rest, isSchedule := strings.CutPrefix(text, "every ")
	if !isSchedule {
		return &tasks.Wait{Code: tasks.WaitOther}
	}

	every, state, _ := strings.Cut(rest, ": ")
	wait := &tasks.Wait{Code: tasks.WaitHeld, Schedule: &tasks.ScheduleState{Every: every}}
	if strings.HasPrefix(state, "next at ") {
		wait.Code = tasks.WaitSchedule
	}
	return wait
}

// LastRun extracts the short ID of the last run from the status text of a waiting schedule, or
// returns "". The text doesn't include the full ID.
func LastRun(text string) string { return between(text, "; last ", " ") }

// Cause reconstructs the tasks.Cause of an outcome from its code and text. It returns nil if it
// recognizes nothing.
func Cause(code tasks.Code, text string) *tasks.Cause {
	if text == "" {
		return nil
	}

	cause := tasks.Cause{Code: causeCode(code, text)}
	if cause.Code == tasks.CauseNoProgram {
		cause.Program, _, _ = strings.Cut(text, ": no such program")
		cause.Image = between(text, ": no such program in the image ", "; ")
	}

	switch code {
	case tasks.Cancelled:
		_, cause.FilesDroppedOn, _ = strings.Cut(text, "its files were dropped for lack of room on the disk of ")
	case tasks.OK, tasks.Exit, tasks.Signalled:
		cause.SetupWarning = replacedWarning(text)
	}

	if cause == (tasks.Cause{}) {
		return nil
	}
	found := cause // only outcomes with a cause allocate one
	return &found
}

// ResultCause reconstructs the tasks.Cause of a task's result from its text. It also takes the
// task's state, because a cancelled task may have the code with which its program ended.
func ResultCause(state tasks.State, code tasks.Code, text string) *tasks.Cause {
	if state == tasks.StateCancelled {
		code = tasks.Cancelled
	}
	return Cause(code, text)
}

func causeCode(code tasks.Code, text string) tasks.CauseCode {
	switch {
	case strings.HasPrefix(text, "killed for lack of memory: "):
		return tasks.CauseOutOfMemory
	case strings.HasSuffix(text, "; no other worker is left)"):
		return tasks.CauseNoWorkerLeft
	case text == "its worker was taken out of use":
		return tasks.CauseVacated
	case code == tasks.NotFound && strings.Contains(text, ": no such program"):
		return tasks.CauseNoProgram
	case code == tasks.Cancelled && strings.HasPrefix(text, "halted after "):
		return tasks.CauseHalted
	case code == tasks.Cancelled && strings.HasPrefix(text, "not started: "):
		return tasks.CauseNotStarted
	case code == tasks.OK && strings.HasPrefix(text, "processes that it left running were killed: "):
		return tasks.CauseLeftProcesses
	}
	return ""
}

// Barred describes why no worker is left for a task, as parsed from its error text. Current masters
// write the same sentence.
type Barred struct {
	Failure string // the error, with its hints
	Workers string // the workers that had this error
	Others  string // the workers that had a different error
}

// NoWorkerLeft parses the text of an outcome that ends with tasks.NoWorkerLeftText. For any other
// text, found is false.
func NoWorkerLeft(text string) (facts Barred, found bool) {
	const start = " (on "

	text, found = strings.CutSuffix(text, "; no other worker is left)")
	at := strings.LastIndex(text, start)
	if !found || at < 0 {
		return Barred{}, false
	}

	facts.Failure = text[:at]
	facts.Workers, facts.Others, _ = strings.Cut(text[at+len(start):], "; with another error on ")
	return facts, true
}

func replacedWarning(text string) string {
	const start = "-in replaces "
	if strings.HasPrefix(text, start) {
		return text
	}
	if _, rest, found := strings.Cut(text, "; "+start); found {
		return start + rest
	}
	return ""
}

// Progress returns the progress in the text of a notice, or nil if the notice is about something else.
func Progress(text string) *tasks.Progress {
	if detail, found := strings.CutPrefix(text, "preparing:"); found {
		return &tasks.Progress{Code: tasks.ProgressPreparation, Detail: strings.TrimSpace(detail)}
	}
	if detail, found := strings.CutPrefix(text, "sending an input:"); found {
		return &tasks.Progress{Code: tasks.ProgressInput, Detail: strings.TrimSpace(detail)}
	}
	return nil
}

// IsTooOld reports whether why, the reason for excluding a worker, says that its version is too
// old.
func IsTooOld(why string) bool { return strings.HasPrefix(why, "too old for ") }

// PoolFailed reports whether problem, an error text from the keepers, says that the member named
// "pool" failed to start. That member is the master which the keepers' leader runs.
func PoolFailed(problem string) bool { return strings.HasPrefix(problem, "the member pool") }

// WithKeepers reports whether the message of an error with the code owner_away is about the keepers.
func WithKeepers(message string) bool { return strings.Contains(message, " with the keepers") }

// UnknownParameter returns the name in an "unknown parameter" error message, or "".
func UnknownParameter(message string) string { return between(message, `unknown parameter "`, `"`) }

// UnknownField returns the name in an "unknown field" error message, or "".
func UnknownField(message string) string {
	_, quoted, _ := strings.Cut(message, "unknown field ") // a batch's error begins with a line number
	field, _ := strconv.Unquote(quoted)                    // empty after an error
	return field
}

// UnknownRoute reports whether an error rejects the path or the method of a request.
func UnknownRoute(message string) bool {
	return strings.HasPrefix(message, "there is nothing at ") || strings.HasPrefix(message, "the method is ")
}

// RejectedValue recognizes errors about option values that only the oldest agents reject. It
// returns the option as the user knows it, such as "-slots 0", or "".
func RejectedValue(message string) string {
	switch {
	case strings.HasSuffix(message, "slots is 0; want 1 to 65536"):
		return "-slots 0"
	case strings.HasSuffix(message, "there is a body; want none"):
		return "a retry with changes"
	}
	return ""
}

// between returns the part of text after start, up to end if that follows. It is empty if text lacks start.
func between(text, start, end string) string {
	_, rest, _ := strings.Cut(text, start)
	part, _, _ := strings.Cut(rest, end)
	return part
}

// LacksEarlierResults reports whether the notice of a task begins with tasks.EarlierResultsMissingText.
func LacksEarlierResults(notice string) bool {
	return strings.HasPrefix(notice, "it has continued from a checkpoint that lacks files")
}

// JoinedOutput is the Cause.Omission of a task whose output continues that of earlier attempts. Current workers write the
// same sentence, because masters compare it to decide whether a result can be reused.
const JoinedOutput = "its output begins with that of earlier attempts, so lines that it prints again when it resumes appear twice; " +
	"what it had not flushed at the checkpoint is missing, even within a line"

// MissingOutput parses the note with which a worker up to release 7 reports that no file matched an
// output pattern, and returns the pattern.
func MissingOutput(note string) (pattern string, found bool) {
	quoted, hasEnd := strings.CutSuffix(strings.TrimPrefix(note, "output "), " was not made")
	pattern, err := strconv.Unquote(quoted)
	return pattern, hasEnd && err == nil
}

// IsHarmlessChangeInRepository reports whether a task failed only because it changed something in a
// .git that doesn't move a branch. Workers up to release 7 fail a task for any change there.
func IsHarmlessChangeInRepository(failure string) bool {
	name := between(failure, `the task has changed "`, `"`)
	movesBranch := strings.HasSuffix(name, ".git/HEAD") || strings.HasSuffix(name, ".git/refs/stash") || strings.Contains(name, ".git/refs/heads/")
	return strings.Contains(failure, "nothing returns into .git") && !movesBranch
}

// ProjectPath is the parsed form of tasks.Cause.NoProjectPath. Current workers write the same
// sentence as releases 8 and 9, because the commands of those releases print it unchanged.
type ProjectPath struct {
	Reason    string // why the worker cannot mount the project at its path
	StoredIn  string // the quoted name of a file that contains the project's absolute path
	IsExposed bool   // a task that follows that path can change the user's real files
}

// OtherProjectPath parses the text of tasks.Cause.NoProjectPath.
func OtherProjectPath(text string) ProjectPath {
	facts := ProjectPath{Reason: text}

	if reason, rest, _ := strings.Cut(text, `; "`); strings.Contains(rest, `" contains the path `) {
		facts.Reason = reason
		facts.StoredIn, _, _ = strings.Cut(`"`+rest, " contains the path ")
		facts.IsExposed = strings.Contains(rest, "which this worker cannot protect")
	}
	return facts
}
