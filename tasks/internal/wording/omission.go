package wording

import (
	"fmt"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/filename"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// IsWhole reports whether a successful result with cause c includes all the files and output of its
// attempts, with nothing missing or repeated.
func IsWhole(c tasks.Cause) bool { return c.Omission == "" || c.Omission == oldtext.JoinedOutput }

// AddOmission adds a note to the successful outcome o that explains how its files and output may
// differ because the task resumed from a checkpoint. r describes all the task's attempts, and is
// nil if the results of the earlier ones are unknown.
func AddOmission(o *tasks.Outcome, r *tasks.CheckpointResults) {
	text := omission(r)
	if text == "" {
		return
	}

	cause := o.Cause.OrZero()
	cause.Omission = strings.TrimSuffix(text+"; "+cause.Omission, "; ")
	cause.JoinedOutput = cause.JoinedOutput || hasJoinedOutput(r)
	o.Cause = &cause
	o.Text = strings.TrimSuffix(text+"; "+o.Text, "; ")
}

// hasJoinedOutput reports whether a task's output continues the whole output of earlier attempts.
func hasJoinedOutput(r *tasks.CheckpointResults) bool {
	return r != nil && r.Output.Bytes != nil && !r.Output.HasGap && !r.Output.MayRepeat
}

func omission(r *tasks.CheckpointResults) string {
	if r == nil {
		return phrase.EarlierResultsMissingText
	}

	var parts []string
	if r.LacksFiles {
		parts = append(parts, phrase.EarlierResultsMissingText)
	}
	if !r.Outdated.IsEmpty() {
		parts = append(parts, "it kept "+listFiles(r.Outdated)+" from before its command or inputs changed (submit a new job to recreate all files)")
	}
	if len(r.Remade) > 0 {
		parts = append(parts, "several attempts wrote "+firstOf(r.Remade)+", and only the last version was kept (add a file to -checkpoint to continue it)")
	}
	if len(r.Unfinished) > 0 {
		parts = append(parts, "an earlier attempt was still writing "+firstOf(r.Unfinished)+", which may be missing, incomplete or left over (add a file to -checkpoint to continue it)")
	}

	switch {
	case r.Output.HasGap:
		parts = append(parts, "its stored output begins at a checkpoint (see earlier output with scagent logs -attempt)")
	case r.Output.MayRepeat:
		parts = append(parts, "its output may repeat lines from after a checkpoint (see each attempt with scagent logs -attempt)")
	case hasJoinedOutput(r):
		parts = append(parts, oldtext.JoinedOutput)
	}
	return strings.Join(parts, "; ")
}

func firstOf(names []string) string {
	first := strconv.Quote(phrase.Shorten(names[0], 80))
	if len(names) > 1 {
		return first + " and other files"
	}
	return first
}

// LostResults returns the error message for tasks.CauseResultsLost, listing the lost files.
func LostResults(lost filename.List) string {
	return "it resumed from a checkpoint, but lost " + listFiles(lost) + " from earlier attempts; hint: run it again from the beginning"
}

// listFiles formats the first few names of files for a message. files must not be empty.
func listFiles(files filename.List) string {
	const most = 3

	var quoted []string
	for _, name := range files.Names[:min(len(files.Names), most)] {
		quoted = append(quoted, strconv.Quote(phrase.Shorten(name, 80)))
	}
	text := strings.Join(quoted, ", ")

	switch others := len(files.Names) - most; {
	case text == "":
		return "files"
	case files.More:
		return text + " and other files"
	case others > 0:
		return fmt.Sprintf("%s and %d other %s", text, others, phrase.Plural(others, "file", "files"))
	}
	return text
}
