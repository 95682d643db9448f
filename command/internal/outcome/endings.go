package outcome

import (
	"errors"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/cmdutil"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Endings collects the results of a job's tasks, to produce the closing messages and the exit
// status.
type Endings struct {
	Several bool // the job may run on several workers
	Tally   Tally
	Last    *api.TaskStatus // the task that ended last; nil before the first
	label   string          // the label of Last
	lines   []ending        // the messages about failed tasks
	losses  []string        // the messages about files that weren't delivered, printed with -q
	Causes  *Summary        // replaces lines for a map job, which can have thousands of failures

	// HasTerminal is set if the user's keys go to the task's terminal. Ctrl-C then ends the task
	// with SIGINT, and as in a shell, that needs no message.
	HasTerminal bool

	reported error // the last error passed to Add that is included in lines
}

// Add records the result of a task. Report prints the messages in the order of index. err is the
// error from writing the task's files, if any.
func (n *Endings) Add(index int, label string, t *api.TaskStatus, err error) {
	n.Last = t
	n.label = label
	n.Tally.Add(t)
	if n.Causes != nil {
		n.Causes.Total++
	}

	if dropped := DroppedFiles(t); dropped != "" {
		n.losses = append(n.losses, label+": "+dropped)
	} else if err != nil && n.Several { // with a single task, the command itself fails with err
		n.losses = append(n.losses, label+": "+printable.Text(err.Error()))
	}

	switch {
	case ExitStatus(t) != cmdutil.ExitOK && n.Causes != nil:
		n.Causes.AddTask(n.Causes.failureOf(t), t.Worker, CauseAndLine(t), t)
	case ExitStatus(t) != cmdutil.ExitOK:
		n.addLine(index, levelOf(t), endingText(label, TargetText(t), t))
		if line := keptLine("the task", t); line != "" {
			n.addLine(index, cmdmsg.Note, line)
		}
	case err != nil:
		n.Tally.Bad++
		n.Tally.unwritten++
		n.addLine(index, cmdmsg.Error, label+": "+printable.Text(err.Error()))
		if n.Several {
			n.reported = err
		}
	case n.Causes != nil && FailedBefore(t):
		n.Causes.AddRetried(n.Causes.failureOf(t))
	}
}

// Report prints which tasks failed and why. For a single task, it prints only what the exit status
// doesn't already tell. Lost files are reported even if p is quiet.
func (n *Endings) Report(p cmdmsg.Printer) {
	if p.Quiet {
		for _, line := range n.losses {
			p.Warn("%s", line)
		}
	}

	switch {
	case !n.Several:
		if n.Last == nil {
			return
		}
		isInterrupted := n.HasTerminal && n.Last.Reason == tasks.Signalled && n.Last.Signal == "SIGINT"
		if needsMessage(n.Last, p.Quiet) && !isInterrupted {
			p.Print(levelOf(n.Last), "%s", endingText(n.label, FailureText(n.Last), n.Last))
		}
		if line := keptLine("the task", n.Last); line != "" {
			p.Note("%s", line)
		}
	case !p.Quiet:
		slices.SortStableFunc(n.lines, func(a, b ending) int { return a.index - b.index })
		printEach(p, lists.Map(n.lines, func(e ending) cmdmsg.Line { return e.Line }))
		if n.Causes != nil {
			n.Causes.Print(p)
		}
	}
}

// ending is a message about one task, with the index that it is sorted by.
type ending struct {
	index int
	cmdmsg.Line
}

func (n *Endings) addLine(index int, level cmdmsg.Level, text string) {
	n.lines = append(n.lines, ending{index, cmdmsg.Line{Level: level, Text: text}})
}

// levelOf returns the level for a task that didn't succeed. A cancellation is usually what the user asked for.
func levelOf(t *api.TaskStatus) cmdmsg.Level {
	if Cancelled(t) && !CancelledByAgent(t) {
		return cmdmsg.Status
	}
	return cmdmsg.Error
}

// printEach prints several messages. A hint that follows more than one of them appears only after the last.
func printEach(p cmdmsg.Printer, messages []cmdmsg.Line) {
	var lines []cmdmsg.Line
	lastOfHint := map[string]int{}
	for _, m := range messages {
		for _, line := range cmdmsg.Split(m.Level, m.Text) {
			if line.Level == cmdmsg.Hint {
				lastOfHint[line.Text] = len(lines)
			}
			lines = append(lines, line)
		}
	}

	for i, line := range lines {
		if line.Level != cmdmsg.Hint || lastOfHint[line.Text] == i {
			p.Advise(line.Level, "%s", line.Text)
		}
	}
}

// HasReported reports whether Report prints err, an error that was passed to Add.
func (n *Endings) HasReported(err error) bool { return err != nil && errors.Is(err, n.reported) }

// longPath matches a long PATH in the error about a missing program. Such a PATH would bury the
// rest of the message.
var longPath = text.MustCompile(`(in the PATH of the task), "(?:[^"\\]|\\.){40,}"`)

// endingText returns the message about a failed task. It omits a long PATH, which "scagent status"
// still shows.
func endingText(label, failure string, t *api.TaskStatus) string {
	failure = withAdvice(longPath.ReplaceAllString(failure, "$1"), t)
	if namesWorkers := t.Cause.OrZero().FailedOn != ""; namesWorkers {
		return failure
	}
	return label + ": " + failure
}

// withAdvice adds a hint about the image's entrypoint to the text of a failure, if the task exited
// because a program wasn't found in its image. The text would otherwise give only the exit status.
func withAdvice(text string, t *api.TaskStatus) string {
	if t.Reason == tasks.Exit && t.Cause.OrZero().WithoutEntrypoint {
		return text + ": " + entrypointLine
	}
	return text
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

	// A program that exited with 0 can still fail, as for a missing result. Its status then looks
	// like the program's own. A function's error is its own.
	failedAfterSuccess := t.Reason == tasks.Failed && !t.Kind.ReturnsValue()
	return !quiet || status == cmdutil.ExitOwn || failedAfterSuccess
}

// ExitStatus returns the command's exit status for the results that have been added.
func (n *Endings) ExitStatus() int {
	if n.Causes != nil {
		return n.Tally.MapExitStatus()
	}
	if n.Several || n.Last == nil {
		return n.Tally.ExitStatus()
	}
	return ExitStatus(n.Last)
}
