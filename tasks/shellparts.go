package tasks

import (
	"errors"
	"fmt"
	"maps"
	"strings"
)

// ShellPart is a piece of a shell line.
type ShellPart struct {
	Text string
	// IsValue says that the shell must pass Text on as it is. Otherwise Text is in the language of the shell.
	IsValue bool
}

// valuesKey is the key of Task.Metadata that has the byte ranges of the values in Task.Shell, such as "5-10 14-20".
// Agents of older versions reject unknown fields of a task, but keep its metadata.
const valuesKey = "scagent-shell-values"

// SetShell sets t.Shell to the line for sh, in which the values are quoted. It records where they are, so that a
// worker with another shell can quote them for that one. It does not change other copies of t.
func (t *Task) SetShell(parts []ShellPart) {
	var line strings.Builder
	var ranges []string
	for _, p := range parts {
		if !p.IsValue || isPlainInAllShells(p.Text) {
			line.WriteString(p.Text)
			continue
		}

		start := line.Len()
		line.WriteString(QuoteWord(p.Text))
		ranges = append(ranges, fmt.Sprintf("%d-%d", start, line.Len()))
	}
	t.Shell = line.String()

	if ranges == nil && t.Metadata[valuesKey] == "" {
		return
	}

	metadata := map[string]string{}
	maps.Copy(metadata, t.Metadata)
	delete(metadata, valuesKey)
	if ranges != nil {
		metadata[valuesKey] = strings.Join(ranges, " ")
	}
	t.Metadata = metadata
}

// isPlainInAllShells reports whether a value needs no quotes, either in sh or in cmd.
func isPlainInAllShells(value string) bool {
	return QuoteWord(value) == value && !strings.ContainsAny(value, "%=,")
}

var errStaleValues = errors.New("the metadata " + valuesKey + " doesn't match the shell command; hint: remove it")

// ShellParts returns t.Shell in parts, with the values of SetShell without their quotes. Values that need no quotes
// are part of the text around them. ShellParts returns an error if the line has changed since SetShell.
func (t *Task) ShellParts() ([]ShellPart, error) {
	var parts []ShellPart
	done := 0
	for field := range strings.FieldsSeq(t.Metadata[valuesKey]) {
		var start, end int
		_, err := fmt.Sscanf(field, "%d-%d", &start, &end)
		isInOrder := done <= start && start < end && end <= len(t.Shell)
		if err != nil || !isInOrder {
			return nil, errStaleValues
		}

		quoted := t.Shell[start:end]
		value := unquoteWord(quoted)
		if QuoteWord(value) != quoted {
			return nil, errStaleValues
		}

		parts = append(parts, ShellPart{Text: t.Shell[done:start]}, ShellPart{Text: value, IsValue: true})
		done = end
	}
	return append(parts, ShellPart{Text: t.Shell[done:]}), nil
}

// unquoteWord reverses QuoteWord.
func unquoteWord(quoted string) string {
	inner := strings.TrimSuffix(strings.TrimPrefix(quoted, "'"), "'")
	return strings.ReplaceAll(inner, `'\''`, "'")
}

// changeShell applies change to the line, and moves the record of its values along.
func (t *Task) changeShell(change func(string) string) {
	parts, err := t.ShellParts()
	if err != nil || len(parts) == 1 {
		t.Shell = change(t.Shell)
		return
	}

	for i := range parts {
		parts[i].Text = change(parts[i].Text)
	}
	t.SetShell(parts)
}
