package outcome

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Endings collects the ends of the tasks of a target, for the last messages and the exit status.
type Endings struct {
	Several bool // the target can be several workers
	Tally   Tally
	Last    *api.TaskStatus // the task that ended last; nil before the first
	label   string          // of last
	lines   []failure       // failed tasks; the name is the last message about the task
	losses  []string        // about files that have not arrived; with -q they replace the other messages
	Causes  *Summary        // instead of lines, for a run of map, which can have thousands of failures

	reported error // the last error of Add that is among the lines
}

// Add adds the result of a task. Lines are printed in the order of index. err is an error that
// occurred while the files of the task were written.
func (n *Endings) Add(index int, label string, t *api.TaskStatus, err error) {
	n.Last = t
	n.label = label
	n.Tally.Add(t)

	if dropped := DroppedFiles(t); dropped != "" {
		n.losses = append(n.losses, label+": "+dropped)
	} else if err != nil && n.Several { // for one target, the command fails with err
		n.losses = append(n.losses, label+": "+printable.Text(err.Error()))
	}

	switch {
	case ExitStatus(t) != cmdutil.ExitOK && n.Causes != nil:
		n.Causes.AddTask(FailedTask(t), t.Worker, CauseAndLine(t), t)
	case ExitStatus(t) != cmdutil.ExitOK:
		n.lines = append(n.lines, failure{index, label + ": " + failureWithAdvice(t)})
		if line := keptLine(t); line != "" {
			n.lines = append(n.lines, failure{index, line})
		}
	case err != nil:
		n.Tally.Bad++
		n.lines = append(n.lines, failure{index, label + ": " + printable.Text(err.Error())})
		if n.Several {
			n.reported = err
		}
	}
}

// Report prints the failed tasks and the reasons. For one target it prints only what the exit status
// does not show. Lost files are reported even with quiet.
func (n *Endings) Report(quiet bool, say func(format string, a ...any)) {
	if quiet {
		for _, line := range n.losses {
			say("%s", line)
		}
	}

	switch {
	case !n.Several:
		if n.Last == nil {
			return
		}
		if needsMessage(n.Last, quiet) {
			say("%s: %s", n.label, failureWithAdvice(n.Last))
		}
		if line := keptLine(n.Last); line != "" && !quiet {
			say("%s", line)
		}
	case !quiet:
		slices.SortStableFunc(n.lines, func(a, b failure) int { return a.seq - b.seq })
		for _, l := range n.lines {
			say("%s", l.name)
		}
		if n.Causes != nil {
			for _, l := range n.Causes.Lines() {
				say("%s", l)
			}
		}
	}
}

// HasReported reports whether Report prints err, an error that was passed to Add.
func (n *Endings) HasReported(err error) bool { return err != nil && errors.Is(err, n.reported) }

// failureWithAdvice is FailureText, which has only the status of a program that has exited.
func failureWithAdvice(t *api.TaskStatus) string {
	if t.Reason == tasks.Exit && t.Cause.OrZero().WithoutEntrypoint {
		return FailureText(t) + ": " + entrypointLine
	}
	return FailureText(t)
}

// needsMessage reports whether the exit status needs an explanation.
func needsMessage(t *api.TaskStatus, quiet bool) bool {
	if t.Cause.OrZero().WithoutEntrypoint {
		return !quiet
	}

	status := ExitStatus(t)
	fitsStatus := 0 <= t.ExitCode && t.ExitCode <= 255
	hasHiddenCause := t.Cause.Is(tasks.CauseOutOfMemory) || t.Cause.Is(tasks.CauseOverlay) || lackedSpace(t)
	isPlainExit := t.Reason == tasks.Exit && fitsStatus && !hasHiddenCause
	if isPlainExit || status == cmdutil.ExitOK {
		return false
	}
	return !quiet || status == cmdutil.ExitOwn
}

// ExitStatus returns the exit status of submit for the target.
func (n *Endings) ExitStatus() int {
	if n.Causes != nil {
		return n.Tally.MapExitStatus()
	}
	if n.Several || n.Last == nil {
		return n.Tally.ExitStatus()
	}
	return ExitStatus(n.Last)
}
