package command

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Limits of a summary.
const (
	maxCauses       = 10
	maxCauseWorkers = 3
	maxCauseFailed  = 5
)

// summary groups failures by their cause.
type summary struct {
	of     string // the noun for a failure; empty: input
	causes []*cause
	more   int // failures with other causes
}

// failure is an input or a task that failed.
type failure struct {
	seq  int
	name string
}

// failedInput returns the failure of an input of map.
func failedInput(in *mapInput) failure {
	return failure{in.Seq, fmt.Sprintf("%d, %s", in.Seq, strconv.Quote(shorten(in.Text, 40)))}
}

// failedTask returns the failure of a task.
func failedTask(t *api.TaskStatus) failure {
	name := t.ID.Short()
	if t.Input != "" {
		name += ", " + strconv.Quote(shorten(t.Input, 40))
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
}

// causeOf returns failureText without the parts that repeat the state.
func causeOf(t *api.TaskStatus) string {
	if program, _, ok := strings.Cut(t.Error, ": no such program"); ok && t.Reason == tasks.NotFound {
		return strconv.Quote(clean(program)) + " not found"
	}
	text := failureText(t)
	for _, said := range []string{"timeout: ", "failed: "} {
		text = strings.TrimPrefix(text, said)
	}
	return text
}

// numbers matches what may differ between messages with the same cause.
var numbers = text.MustCompile(`[0-9]+`)

// causeAndLine returns the cause with the last line that the program wrote to standard error.
func causeAndLine(t *api.TaskStatus) string { return joinNonEmpty(": ", causeOf(t), clean(t.LastLine)) }

func (s *summary) add(f failure, worker, why string) {
	alike := numbers.ReplaceAllString(why, "0")
	i := slices.IndexFunc(s.causes, func(c *cause) bool {
		return c.text == why || s.of != "" && numbers.ReplaceAllString(c.text, "0") == alike
	})
	if i < 0 {
		if len(s.causes) == maxCauses {
			s.more++
			return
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
}

// lines returns the summary, a line for each cause.
func (s *summary) lines() []string {
	of := cmp.Or(s.of, "input")
	var lines []string
	for _, c := range s.causes {
		named := c.workers[:min(len(c.workers), maxCauseWorkers)]
		on := prefixed(", on ", strings.Join(named, ", ")) + textIf(len(named) < len(c.workers), " and others")
		if c.count == 1 {
			lines = append(lines, fmt.Sprintf("%s %s%s: %s", of, c.failed[0].name, on, c.text))
			continue
		}
		names := of + " " + strings.Join(each(c.failed, func(f failure) string { return f.name }), "; ")
		if more := c.count - len(c.failed); more > 0 {
			names += fmt.Sprintf("; and %d more", more)
		}
		lines = append(lines, fmt.Sprintf("%d failed: %s%s%s: %s", c.count, c.text, textIf(c.varies, " (or with other numbers)"), on, names))
	}
	if s.more > 0 {
		lines = append(lines, fmt.Sprintf("%d more did not end with 0", s.more))
	}
	return lines
}
