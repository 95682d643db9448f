// Package slotmark replaces tasks.SlotMark with the number of a task's slot, except where it is part
// of an input.
package slotmark

import (
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/taskmeta"
)

// literalMarks lists the occurrences of SlotMark that are plain text, counting from 0 in each place. A
// place is inCommand, inDir, or inEnv followed by the name of a variable.
type literalMarks map[string][]int

const (
	inCommand = "command" // Shell, Argv and Args, in this order
	inDir     = "dir"
	inEnv     = "$"
)

func literalMarksOf(t *tasks.Task) literalMarks {
	var marks literalMarks
	if note := t.Notes[taskmeta.LiteralMarks]; note != "" {
		json.Unmarshal([]byte(note), &marks) // with an invalid note, all marks are replaced
	}
	if marks == nil {
		return literalMarks{}
	}
	return marks
}

// Fill returns a copy of t with the slot number in place of each SlotMark in its command, directory
// and variables, other than secrets. In Args, it replaces only a function's arguments that are exactly
// SlotMark. It leaves the marks that KeepLiteral has recorded. changed reports whether it replaced
// anything.
func Fill(t tasks.Task, slot int) (_ tasks.Task, changed bool) {
	literal := literalMarksOf(&t)
	seen := map[string]int{}

	changeSlotTexts(&t, func(place, text string) string {
		var filled strings.Builder
		for {
			before, after, found := strings.Cut(text, tasks.SlotMark)
			filled.WriteString(before)
			if !found {
				return filled.String()
			}

			if _, isLiteral := slices.BinarySearch(literal[place], seen[place]); isLiteral {
				filled.WriteString(tasks.SlotMark)
			} else {
				filled.WriteString(strconv.Itoa(slot))
				changed = true
			}
			seen[place]++
			text = after
		}
	})
	return t, changed
}

// changeSlotTexts applies change to each text in which SlotMark works. Other copies of t are not
// affected.
func changeSlotTexts(t *tasks.Task, change func(place, text string) string) {
	changeShell(t, func(text string) string { return change(inCommand, text) })
	t.Dir = change(inDir, t.Dir)

	t.Argv = slices.Clone(t.Argv)
	for i, s := range t.Argv {
		t.Argv[i] = change(inCommand, s)
	}

	t.Args = slices.Clone(t.Args)
	for i, arg := range t.Args {
		if !isSlotArgument(t, arg) {
			continue
		}
		if number := change(inCommand, tasks.SlotMark); number != tasks.SlotMark {
			t.Args[i] = json.RawMessage(number)
		}
	}

	t.Env = maps.Clone(t.Env)
	for name, s := range t.Env {
		if _, isSecret := t.SecretEnv[name]; !isSecret { // the worker has added the secrets to Env, and they must not change
			t.Env[name] = change(inEnv+name, s)
		}
	}
}

func isSlotArgument(t *tasks.Task, arg json.RawMessage) bool {
	return t.Kind != tasks.File && string(arg) == `"`+tasks.SlotMark+`"`
}

// KeepLiteral records which marks are part of t's input, so that Fill leaves them.
//
// filled is t as far as it depends on the input. masked is the same, except that the marks in the
// input were replaced by other text of the same length. The earlier record for the command is dropped,
// and those for a directory or a variable that filled lacks are kept.
func KeepLiteral(t *tasks.Task, filled, masked *tasks.Task) {
	marks := literalMarksOf(t)
	delete(marks, inCommand)

	maskedTexts := slotTexts(masked)
	for place, text := range slotTexts(filled) {
		if list := marksMissingFrom(maskedTexts[place], text); list != nil {
			marks[place] = list
		}
	}

	t.Notes = t.Notes.Without(taskmeta.LiteralMarks)
	if len(marks) > 0 {
		note, _ := json.Marshal(marks) // cannot fail for strings and numbers
		t.Notes = t.Notes.With(taskmeta.LiteralMarks, string(note))
	}
}

// slotTexts returns the text of each place. Its marks are those that Fill counts, and its length
// doesn't depend on which of them are masked.
func slotTexts(t *tasks.Task) map[string]string {
	var command []string
	parts, _ := t.ShellParts() // the caller has just built the command
	for _, part := range parts {
		command = append(command, part.Text)
	}
	command = append(command, t.Argv...)

	for _, arg := range t.Args {
		if isSlotArgument(t, arg) {
			command = append(command, tasks.SlotMark)
		} else {
			command = append(command, strings.Repeat(" ", len(tasks.SlotMark)))
		}
	}

	texts := map[string]string{inCommand: strings.Join(command, " "), inDir: t.Dir}
	for name, value := range t.Env {
		texts[inEnv+name] = value
	}
	return texts
}

// marksMissingFrom returns the numbers of the marks in text for which masked has no mark at the same
// position.
func marksMissingFrom(masked, text string) (numbers []int) {
	n := 0
	for i := range len(text) {
		if !strings.HasPrefix(text[i:], tasks.SlotMark) {
			continue
		}

		if !strings.HasPrefix(masked[min(i, len(masked)):], tasks.SlotMark) {
			numbers = append(numbers, n)
		}
		n++
	}
	return numbers
}

// changeShell applies change to t.Shell, and keeps the recorded positions of its values correct.
func changeShell(t *tasks.Task, change func(string) string) {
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
