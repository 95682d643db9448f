package mapcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// shortRows finds the first row of a list that has fewer columns than the header.
type shortRows struct {
	format *rowFormat // nil if there is no header, or once a short row was found
	width  int        // the header's number of columns; 0 until it is read
}

func (o *shape) newShortRows() *shortRows {
	if !o.header || o.colsep == nil {
		return &shortRows{}
	}
	return &shortRows{format: o.newRowFormat()}
}

// check must be called for each row, starting with the header. For the first short row it returns a
// warning, worded to follow the row's location. Otherwise it returns "".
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
		phrase.Shorten(row, 40), len(columns), s.width)
}

// withEmptyCells returns a copy of row in which each list's cells are padded with empty ones to
// that list's width.
func (t *inputTable) withEmptyCells(row [][]string) [][]string {
	full := slices.Clone(row)
	for i, cells := range row {
		if missing := t.lists[i].width - len(cells); missing > 0 {
			full[i] = slices.Concat(cells, make([]string, missing))
		}
	}
	return full
}

// needsEmptyCells reports whether a task should get the input full instead of in. They differ only
// in that full pads short rows with empty cells. With a header, the task always gets full. Without
// one, rows may have any length and a command's last arguments may be optional, so it gets full
// only if later arguments would otherwise shift.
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
			phrase.Shorten(in.Values[0], 40)))
	}
	return true
}

// gapMark stands for a missing cell in the outline of a command.
const gapMark = "\x00"

var (
	// lastGap matches missing cells at the end of a command.
	lastGap = text.MustCompile(`\x00[\x00\s]*$`)
	// lastShellGap matches missing cells at the end of a command in a shell line, where only
	// redirections follow them.
	lastShellGap = text.MustCompile(`\x00(?:[\x00 \t]|(?:[ \t]\d)?[<>]+&?[ \t]*[^\x00\s;&|()<>]+)*(?:$|[;&|)\n]|[ \t]#)`)
)

// shiftsArguments reports whether leaving out the missing cells would shift a later argument of the
// command. in is the short input, and full the padded one.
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
			first[name], i+1, phrase.Shorten(name, 40)))
	}
}
