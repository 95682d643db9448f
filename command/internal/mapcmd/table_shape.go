package mapcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// shortRows finds the first row of a list that has fewer columns than the header.
type shortRows struct {
	format *rowFormat // nil: the list has no header, or the row was found
	width  int        // of the header; 0: it was not read yet
}

func (o *shape) newShortRows() *shortRows {
	if !o.header || o.colsep == nil {
		return &shortRows{}
	}
	return &shortRows{format: o.newRowFormat()}
}

// check receives each row, the header first. It returns a warning that continues the place of the row, or "".
func (s *shortRows) check(row string) string {
	if s.format == nil {
		return ""
	}

	columns, _ := s.format.split(row)
	if s.width == 0 {
		s.width = len(columns)
	}
	if len(columns) >= s.width {
		return ""
	}

	s.format = nil
	return fmt.Sprintf("%q has only %d of the header's %d columns, so the rest are empty",
		tasks.Shorten(row, 40), len(columns), s.width)
}

// withEmptyCells returns a row in which the value of each list has at least the columns of that list.
func (t *inputTable) withEmptyCells(row [][]string) [][]string {
	full := slices.Clone(row)
	for i, cells := range row {
		if missing := t.lists[i].width - len(cells); missing > 0 {
			full[i] = slices.Concat(cells, make([]string, missing))
		}
	}
	return full
}

// needsEmptyCells reports whether the task of an input gets full, in which the missing cells of short rows are empty.
// Without a header, rows may have any length, and the last arguments of a command may be optional.
func (t *inputTable) needsEmptyCells(in, full *replacement.Input) bool {
	if len(in.Values) == len(full.Values) {
		return false
	}
	if t.o.header { // shortRows has printed the warning
		return true
	}
	if !t.shiftsArguments(in, full) {
		return false
	}

	if !t.padded {
		t.padded = true
		t.note(fmt.Sprintf("the row starting with %q has fewer columns than the first row, so the rest are empty",
			tasks.Shorten(in.Values[0], 40)))
	}
	return true
}

// gapMark stands for a missing cell in the outline of a command.
const gapMark = "\x00"

var (
	// lastGap matches missing cells at the end of a command.
	lastGap = text.MustCompile(`\x00[\x00\s]*$`)
	// lastShellGap matches missing cells that only redirections separate from the end of a command in a shell line.
	lastShellGap = text.MustCompile(`\x00(?:[\x00 \t]|(?:[ \t]\d)?[<>]+&?[ \t]*[^\x00\s;&|()<>]+)*(?:$|[;&|)\n]|[ \t]#)`)
)

// shiftsArguments reports whether an argument follows a column that only full has.
func (t *inputTable) shiftsArguments(in, full *replacement.Input) bool {
	var outline strings.Builder
	for _, part := range slices.Concat(t.command...) {
		switch {
		case part.Of == nil:
			outline.WriteString(part.Text)
		case len(part.Of(in)) > 0:
			outline.WriteString("value")
		case len(part.Of(full)) > 0:
			outline.WriteString(gapMark)
		}
	}

	harmless := lastGap
	if t.o.Shell != "" {
		harmless = lastShellGap
	}
	return strings.Contains(harmless.ReplaceAllString(outline.String(), ""), gapMark)
}

// warnOfEqualNames prints a warning for each name that several columns have.
func (t *inputTable) warnOfEqualNames() {
	first := map[string]int{}
	warned := map[string]bool{}

	for i, name := range t.names {
		if first[name] == 0 {
			first[name] = i + 1
			continue
		}
		if name == "" || warned[name] {
			continue
		}

		warned[name] = true
		t.note(fmt.Sprintf("columns %d and %d are both named %q, so the name refers to the first; hint: rename the second, or use its number",
			first[name], i+1, tasks.Shorten(name, 40)))
	}
}
