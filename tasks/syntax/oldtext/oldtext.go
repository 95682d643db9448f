// Package oldtext extracts facts from the sentences of stored results that have no fields for them.
// Results up to release 11 have a cause, but three of its facts only as sentences; see [CompleteCause].
//
// No other code parses those sentences. The strings here are copies of what was stored, so they
// must not follow changes in the current wording. New information belongs in a field, not in this
// package.
package oldtext

import (
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
)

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

// between returns the part of text after start, up to end if that follows. It is empty if text lacks start.
func between(text, start, end string) string {
	_, rest, _ := strings.Cut(text, start)
	part, _, _ := strings.Cut(rest, end)
	return part
}

// JoinedOutput is the Cause.Omission of a task whose output continues that of earlier attempts. Current workers write the
// same sentence, because masters compare it to decide whether a result can be reused.
const JoinedOutput = "its output begins with that of earlier attempts, so lines that it prints again when it resumes appear twice; " +
	"what it had not flushed at the checkpoint is missing, even within a line"

// MissingOutput parses the note that no file matched an output pattern, for stored trees without an
// entry of the kind tree.Missing. It returns the pattern.
func MissingOutput(note string) (pattern string, found bool) {
	quoted, hasEnd := strings.CutSuffix(strings.TrimPrefix(note, "output "), " was not made")
	pattern, err := strconv.Unquote(quoted)
	return pattern, hasEnd && err == nil
}
