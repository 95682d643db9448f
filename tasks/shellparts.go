package tasks

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// ShellPart is a piece of a shell command for Task.SetShell: either shell syntax, or a literal
// value that needs quoting.
type ShellPart struct {
	Text string
	// IsValue says that Text is a literal value, which the shell must pass on unchanged. Otherwise,
	// Text is shell syntax.
	IsValue bool
	// Before and After are syntax around a value that only sh gets. For a value inside double
	// quotes, each is a double quote, because single quotes protect nothing there.
	Before, After string
}

// SetShell builds t.Shell from parts, quoting the values for sh. It also records where the values
// are, so that a worker with a different shell can quote them for that shell. Other copies of t are
// not affected.
func (t *Task) SetShell(parts []ShellPart) {
	var line strings.Builder
	var ranges []string
	for _, p := range parts {
		if !p.IsValue || isPlainInAllShells(p.Text) {
			line.WriteString(p.Before + p.Text + p.After)
			continue
		}

		line.WriteString(p.Before)
		start := line.Len()
		line.WriteString(QuoteWord(p.Text))

		// The lengths of Before and After follow the range, where release 12 ignores them.
		field := fmt.Sprintf("%d-%d", start, line.Len())
		if p.Before != "" || p.After != "" {
			field += fmt.Sprintf("+%d+%d", len(p.Before), len(p.After))
		}
		ranges = append(ranges, field)
		line.WriteString(p.After)
	}
	t.Shell = line.String()

	if ranges == nil && t.Notes[taskmeta.ShellValues] == "" {
		return
	}

	t.Notes = t.Notes.Without(taskmeta.ShellValues)
	if ranges != nil {
		t.Notes = t.Notes.With(taskmeta.ShellValues, strings.Join(ranges, " "))
	}
}

// isPlainInAllShells reports whether a value needs no quotes, either in sh or in cmd.
func isPlainInAllShells(value string) bool {
	return QuoteWord(value) == value && !strings.ContainsAny(value, "%=,")
}

var errStaleValues = errors.New("the metadata " + string(taskmeta.ShellValues) + " doesn't match the shell command; hint: remove it")

// ShellParts is for scagent's own use. It splits t.Shell into the parts that were passed to
// SetShell, with the values unquoted. Values that need no quotes are merged into the text around
// them. It returns an error if t.Shell was changed after SetShell, so that the recorded positions
// no longer match its quoted values.
func (t *Task) ShellParts() ([]ShellPart, error) {
	var parts []ShellPart
	done := 0
	for field := range strings.FieldsSeq(t.Notes[taskmeta.ShellValues]) {
		var start, end, before, after int
		n, _ := fmt.Sscanf(field, "%d-%d+%d+%d", &start, &end, &before, &after) // the last two are optional
		isInOrder := done <= start && start < end && end <= len(t.Shell)
		hasRoom := 0 <= before && before <= start-done && 0 <= after && after <= len(t.Shell)-end
		if n < 2 || !isInOrder || !hasRoom {
			return nil, errStaleValues
		}

		quoted := t.Shell[start:end]
		value := unquoteWord(quoted)
		if QuoteWord(value) != quoted {
			return nil, errStaleValues
		}

		part := ShellPart{Text: value, IsValue: true, Before: t.Shell[start-before : start], After: t.Shell[end : end+after]}
		parts = append(parts, ShellPart{Text: t.Shell[done : start-before]}, part)
		done = end + after
	}
	return append(parts, ShellPart{Text: t.Shell[done:]}), nil
}

// unquoteWord reverses QuoteWord.
func unquoteWord(quoted string) string {
	inner := strings.TrimSuffix(strings.TrimPrefix(quoted, "'"), "'")
	return strings.ReplaceAll(inner, `'\''`, "'")
}
