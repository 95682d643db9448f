package outcome

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Limits of a summary.
const (
	maxCauses       = 10
	maxCauseWorkers = 3
	maxCauseFailed  = 5
)

// Summary groups failures by their cause.
type Summary struct {
	Of      string // the noun for a failure; empty: input
	causes  []*cause
	More    int // failures with other causes
	missing missingProgram
}

// failure is an input or a task that failed.
type failure struct {
	seq  int
	name string
}

// FailedInput returns the failure of an input of map.
func FailedInput(in *replacement.Input) failure {
	return failure{in.Seq, fmt.Sprintf("%d, %s", in.Seq, strconv.Quote(tasks.Shorten(in.Text, 40)))}
}

// FailedTask returns the failure of a task.
func FailedTask(t *api.TaskStatus) failure {
	name := t.ID.Short()
	if t.Input != "" {
		name += ", " + strconv.Quote(tasks.Shorten(t.Input, 40))
	}
	return failure{t.Index, name}
}

// cause is a reason with the failures that have it.
type cause struct {
	text    string
	varies  bool // the texts of other failures have other numbers
	count   int
	workers []string  // the first few; one more than maxCauseWorkers is shown as "and others"
	failed  []failure // the first few
	kept    keptExample
}

// CauseOf returns FailureText without the parts that repeat the state.
func CauseOf(t *api.TaskStatus) string {
	if c := t.Cause; c.Is(tasks.CauseNoProgram) {
		return strconv.Quote(printable.Text(c.Program)) + " not found" + render.Prefixed(" in the image ", printable.Text(c.Image))
	}

	text := FailureText(t)
	for _, said := range []string{"timeout: ", "failed: "} {
		text = strings.TrimPrefix(text, said)
	}
	return text
}

// numbers matches what may differ between messages with the same cause.
var numbers = text.MustCompile(`[0-9]+`)

// CauseAndLine returns the cause with the last line that the program wrote to standard error.
func CauseAndLine(t *api.TaskStatus) string {
	return render.JoinNonEmpty(": ", CauseOf(t), printable.Text(t.LastLine))
}

// SetImage names the image of all tasks, for results that do not name it. It may be empty.
func (s *Summary) SetImage(name string) { s.missing.image = name }

// AddTask is Add for a task that has ended.
func (s *Summary) AddTask(f failure, worker, why string, t *api.TaskStatus) {
	if t.Cause.Is(tasks.CauseNoWorkerLeft) { // the cause names the workers
		worker = ""
	}

	if c := s.add(f, worker, why); c != nil {
		c.kept.add(cmp.Or(s.Of, "input")+" "+f.name, t)
	}
	s.missing.add(worker, t)
}

// Add adds a failure with its cause.
func (s *Summary) Add(f failure, worker, why string) { s.add(f, worker, why) }

// add returns the cause, or nil if the summary has too many.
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
	c.count++
	c.varies = c.varies || why != c.text
	if worker != "" && len(c.workers) <= maxCauseWorkers && !slices.Contains(c.workers, worker) {
		c.workers = append(c.workers, worker)
	}

	at, _ := slices.BinarySearchFunc(c.failed, f.seq, func(f failure, seq int) int { return f.seq - seq })
	c.failed = slices.Insert(c.failed, at, f)
	c.failed = c.failed[:min(len(c.failed), maxCauseFailed)]
	return c
}

// Lines returns the summary, a line for each cause.
func (s *Summary) Lines() []string {
	of := cmp.Or(s.Of, "input")
	var lines []string
	for _, c := range s.causes {
		named := c.workers[:min(len(c.workers), maxCauseWorkers)]
		on := render.Prefixed(", on ", strings.Join(named, ", ")) + render.If(len(named) < len(c.workers), " and others")
		if c.count == 1 {
			lines = append(lines, fmt.Sprintf("%s %s%s: %s", of, c.failed[0].name, on, c.text))
			continue
		}

		names := of + " " + strings.Join(lists.Map(c.failed, func(f failure) string { return f.name }), "; ")
		if more := c.count - len(c.failed); more > 0 {
			names += fmt.Sprintf("; and %d more", more)
		}
		lines = append(lines, fmt.Sprintf("%d failed: %s%s%s: %s", c.count, c.text, render.If(c.varies, " (or with other numbers)"), on, names))
	}

	if s.More > 0 {
		lines = append(lines, fmt.Sprintf("%d more did not end with 0", s.More))
	}
	for _, c := range s.causes {
		if c.kept.line != "" {
			lines = append(lines, c.kept.line)
		}
	}
	if line := s.missing.line(); line != "" {
		lines = append(lines, line)
	}
	if s.missing.withoutEntrypoint {
		lines = append(lines, entrypointLine)
	}
	return lines
}
