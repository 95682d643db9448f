package outcome

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// A Summary lists at most this many causes, and this many workers and failures for each cause.
const (
	maxCauses       = 10
	maxCauseWorkers = 3
	maxCauseFailed  = 5
)

// maxRetried is how many of the tasks that passed only on a retry are named. It is higher than
// maxCauseFailed, because no other command lists them.
const maxRetried = 20

// Summary groups failures by their cause.
type Summary struct {
	Of      string // the noun for what failed, such as "task"; the default is "input"
	causes  []*cause
	More    int // the number of failures whose causes aren't listed
	Total   int // the number of tasks in the job, or 0 if unknown
	missing missingProgram
	retried named // the tasks that passed only on a retry
}

// failure is an input or a task that failed.
type failure struct {
	seq  int
	name string
}

// FailedInput identifies a failed map input, for Summary.Add.
func FailedInput(in *replacement.Input) failure {
	if in.Text == "" { // such as an empty line
		return failure{in.Seq, fmt.Sprint("#", in.Seq)}
	}
	return failure{in.Seq, strconv.Quote(phrase.Shorten(in.Text, 40))}
}

// FailedTask identifies a failed task, for Summary.Add.
func FailedTask(t *api.TaskStatus) failure {
	name := t.ID.Short()
	if t.Input != "" {
		name += " for " + strconv.Quote(phrase.Shorten(t.Input, 40))
	}
	return failure{t.Index, name}
}

// failureOf identifies a failed task for a command that follows a map job. Like map itself, it uses
// the task's input if there is one, and otherwise falls back to FailedTask.
func (s *Summary) failureOf(t *api.TaskStatus) failure {
	if t.Input == "" {
		return FailedTask(t)
	}

	s.Of = "input"
	return failure{t.Index, strconv.Quote(phrase.Shorten(t.Input, 40))}
}

// cause is a group of failures that have the same reason.
type cause struct {
	text    string
	varies  bool     // the failures' texts differ, but only in their numbers
	workers []string // the first few, plus one to trigger "and others"
	kept    keptExample
	named
}

// named counts tasks, and remembers the first few of them in the order of the list.
type named struct {
	count int
	first []failure
}

func (n *named) add(f failure, limit int) {
	n.count++
	at, _ := slices.BinarySearchFunc(n.first, f.seq, func(f failure, seq int) int { return f.seq - seq })
	n.first = slices.Insert(n.first, at, f)
	n.first = n.first[:min(len(n.first), limit)]
}

// FailedBefore reports whether an earlier attempt of t ran and failed. An attempt that was lost with
// its worker, or that a copy overtook, says nothing about the task.
func FailedBefore(t *api.TaskStatus) bool {
	return slices.ContainsFunc(t.Attempts, func(a api.AttemptStatus) bool {
		return a.Attempt != t.Attempt && slices.Contains(ownFailures, a.Reason)
	})
}

// ownFailures are the ways in which a program or function that has started can fail.
var ownFailures = []tasks.Code{tasks.Exit, tasks.Signalled, tasks.Timeout, tasks.Failed, tasks.Panic}

// AddRetried adds a task that succeeded after an earlier attempt had failed.
func (s *Summary) AddRetried(f failure) { s.retried.add(f, maxRetried) }

// CauseOf says how a task failed, like FailureText, but with a shorter text for a missing program.
func CauseOf(t *api.TaskStatus) string {
	if c := t.Cause; c.Is(tasks.CauseNoProgram) {
		return strconv.Quote(printable.Text(c.Program)) + " not found" + render.Prefixed(" in the image ", printable.Text(c.Image))
	}

	return FailureText(t)
}

// numbers matches what may differ between messages with the same cause.
var numbers = text.MustCompile(`[0-9]+`)

// CauseAndLine returns the cause with the last line that the program wrote to standard error.
func CauseAndLine(t *api.TaskStatus) string {
	cause := CauseOf(t)
	summary := cmdmsg.Summary(cause)
	hints := cause[len(summary):]
	return render.JoinNonEmpty(": ", summary, printable.Text(t.LastLine)) + hints
}

// SetImage sets the image that all tasks run in, for results that don't include it. name may be
// empty.
func (s *Summary) SetImage(name string) { s.missing.image = name }

// AddTask adds the failure of task t, like Add. It also records a kept work directory or a missing
// program, for the advice.
func (s *Summary) AddTask(f failure, worker, why string, t *api.TaskStatus) {
	if t.Cause.Is(tasks.CauseNoWorkerLeft) { // why already lists the workers
		worker = ""
	}

	if c := s.add(f, worker, why); c != nil {
		c.kept.add(cmp.Or(s.Of, "input")+" "+f.name, t)
	}
	s.missing.add(worker, t)
}

// Add adds a failure with its cause.
func (s *Summary) Add(f failure, worker, why string) { s.add(f, worker, why) }

// add records a failure under its cause, and returns that cause. If the cause is new and there are
// already maxCauses, it only counts the failure in More and returns nil.
func (s *Summary) add(f failure, worker, why string) *cause {
	alike := numbers.ReplaceAllString(why, "0")
	i := slices.IndexFunc(s.causes, func(c *cause) bool {
		return c.text == why || s.Of != "" && numbers.ReplaceAllString(c.text, "0") == alike
	})

	if i < 0 {
		if len(s.causes) == maxCauses {
			s.More++
			return nil
		}
		i = len(s.causes)
		s.causes = append(s.causes, &cause{text: why})
	}

	c := s.causes[i]
	c.add(f, maxCauseFailed)
	c.varies = c.varies || why != c.text
	if worker != "" && len(c.workers) <= maxCauseWorkers && !slices.Contains(c.workers, worker) {
		c.workers = append(c.workers, worker)
	}
	return c
}

// Print prints the summary, unless p is quiet.
func (s *Summary) Print(p cmdmsg.Printer) { printEach(p, s.messages()) }

// Lines returns the summary as plain lines, for the status of a job.
func (s *Summary) Lines() (lines []string) {
	for _, m := range s.messages() {
		for i, line := range cmdmsg.Split(m.Level, m.Text) {
			lines = append(lines, render.If(i > 0, string(line.Level)+": ")+line.Text)
		}
	}
	return lines
}

// messages returns an error for each cause, followed by any advice.
func (s *Summary) messages() (messages []cmdmsg.Line) {
	add := func(level cmdmsg.Level, text string) {
		if text != "" {
			messages = append(messages, cmdmsg.Line{Level: level, Text: text})
		}
	}

	for _, c := range s.causes {
		add(cmdmsg.Error, s.describe(c))
	}
	if s.More > 0 {
		add(cmdmsg.Error, fmt.Sprintf("%d more %s", s.More, phrase.Plural(s.More, "task failed", "tasks failed")))
	}

	if s.retried.count > 0 {
		add(cmdmsg.Note, s.share(s.retried)+" passed only on a retry"+s.names(s.retried))
	}
	for _, c := range s.causes {
		add(cmdmsg.Note, c.kept.line)
	}
	add(cmdmsg.Note, s.missing.line())
	add(cmdmsg.Note, render.If(s.missing.withoutEntrypoint, entrypointLine))
	return messages
}

// describe returns the message for a cause, such as:
//
//	2 of 10 tasks failed on n1 and n2 with exit status 1 (inputs "7" and "9")
//	1 of 10 tasks failed on n1 (input "7"): timed out after 1s
func (s *Summary) describe(c *cause) string {
	workers := slices.Sorted(slices.Values(c.workers[:min(len(c.workers), maxCauseWorkers)]))
	if len(workers) < len(c.workers) {
		workers = append(workers, "others")
	}

	verb := " failed"
	if strings.HasPrefix(c.text, "cancelled") {
		verb = " didn't finish"
	}

	text := s.share(c.named) + verb + render.Prefixed(" on ", joinWithAnd(workers))
	which := s.names(c.named)
	why := c.text
	if status, isExit := strings.CutPrefix(why, "exit "); isExit {
		why = "exit status " + status
	}

	if isBareStatus.MatchString(why) && !c.varies {
		return text + " with " + why + which
	}
	return text + which + render.If(c.varies, ", for example") + ": " + why
}

// share says how many of the job's tasks n counts, as in "2 of 10 tasks".
func (s *Summary) share(n named) string {
	if s.Total > 1 {
		return fmt.Sprintf("%d of %d tasks", n.count, s.Total)
	}
	return fmt.Sprintf("%d %s", n.count, phrase.Plural(n.count, "task", "tasks"))
}

// names lists the tasks of n, as in ` (inputs "7" and "9")`.
func (s *Summary) names(n named) string {
	names := lists.Map(n.first, func(f failure) string { return f.name })
	if more := n.count - len(n.first); more > 0 {
		names = append(names, fmt.Sprint(more, " more"))
	}

	noun := cmp.Or(s.Of, "input") + render.If(n.count > 1, "s")
	return fmt.Sprintf(" (%s %s)", noun, joinWithAnd(names))
}

// isBareStatus matches a cause that reads well after "failed with".
var isBareStatus = text.MustCompile(`^(exit status|signal) \w+$`)

// joinWithAnd lists words as in "a, b and c".
func joinWithAnd(words []string) string {
	if last := len(words) - 1; last > 0 {
		return strings.Join(words[:last], ", ") + " and " + words[last]
	}
	return strings.Join(words, "")
}
