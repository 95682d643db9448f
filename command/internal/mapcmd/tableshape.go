package mapcmd

import (
	"fmt"

	"github.com/scagent/scagent/tasks"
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
	return &shortRows{format: newRowFormat(o.colsep)}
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
	return fmt.Sprintf("%q has %d of the %d columns of the header; the others are empty in its command",
		tasks.Shorten(row, 40), len(columns), s.width)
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
		t.note(fmt.Sprintf("columns %d and %d are both named %q, and the name stands for the first; rename the other, or use its number",
			first[name], i+1, tasks.Shorten(name, 40)))
	}
}
