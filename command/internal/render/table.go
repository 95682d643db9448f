package render

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/cmdmsg"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// Table is rows of cells. The first row is the header.
type Table [][]string

// leastWidth is the smallest width to which tables are shortened.
const leastWidth = 100

// leastColumn gives the minimum width of each column that may be shortened, by heading.
var leastColumn = map[string]int{"NAME": 24, "WORKER": 16, "COMMAND": 16, "INPUT": 10, "DETAILS": 30, "DATA": 20}

// String formats the table with aligned columns and no width limit. It escapes control characters
// in the cells.
func (t Table) String() string { return t.Within(0) }

// Within formats the table for a terminal with the given number of columns, or without a limit if
// columns is 0. It shortens the widest of the columns in leastColumn until the rows fit, but treats
// a narrow terminal as leastWidth wide. A cell that is cut ends with "…".
func (t Table) Within(columns int) string {
	if len(t) == 0 {
		return ""
	}

	widths := t.widths()
	if columns > 0 {
		t.shrink(widths, max(columns, leastWidth))
	}

	var b strings.Builder
	for _, row := range t {
		for i, cell := range lists.Map(row, printable.Text) {
			if utf8.RuneCountInString(cell) > widths[i] {
				cell = phrase.Shorten(cell, widths[i]-1)
			}
			if i < len(row)-1 {
				fmt.Fprintf(&b, "%-*s  ", widths[i], cell)
			} else {
				b.WriteString(cell + "\n")
			}
		}
	}
	return b.String()
}

// columnGap is the number of spaces between two columns.
const columnGap = 2

// widths returns the width of the longest cell in each column.
func (t Table) widths() []int {
	widths := make([]int, len(t[0]))
	for i := range widths {
		for _, row := range t {
			widths[i] = max(widths[i], utf8.RuneCountInString(printable.Text(row[i])))
		}
	}
	return widths
}

// shrink reduces the widest columns until a line has at most limit characters, or no column may shrink further.
func (t Table) shrink(widths []int, limit int) {
	line := -columnGap
	for _, width := range widths {
		line += width + columnGap
	}

	header := t[0]
	for ; line > limit; line-- {
		widest := -1
		for i, width := range widths {
			least, listed := leastColumn[header[i]]
			mayShrink := listed && width > least
			if mayShrink && (widest < 0 || width >= widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			return
		}

		widths[widest]--
	}
}

// Fields builds a list of "Name: value" lines with aligned values.
type Fields struct{ Table }

// Rename replaces the names of fields, using a map from old to new names.
func (f *Fields) Rename(names map[string]string) {
	for _, row := range f.Table {
		if name, found := names[strings.TrimSuffix(row[0], ":")]; found {
			row[0] = name + ":"
		}
	}
}

// Add adds a line unless the value is empty.
func (f *Fields) Add(name, value string) {
	if value != "" {
		f.Table = append(f.Table, []string{name + ":", value})
	}
}

// SplitHints moves each hint and note in the named fields to a line of its own. Use it only for
// fields that contain scagent's own messages, because a user's text could contain the markers by
// chance.
func (f *Fields) SplitHints(names ...string) {
	labels := map[cmdmsg.Level]string{cmdmsg.Hint: "Hint:", cmdmsg.Note: "Note:"}

	var rows Table
	for _, row := range f.Table {
		if !slices.Contains(names, strings.TrimSuffix(row[0], ":")) {
			rows = append(rows, row)
			continue
		}

		for _, line := range cmdmsg.Split(cmdmsg.Status, row[1]) {
			rows = append(rows, []string{cmp.Or(labels[line.Level], row[0]), line.Text})
		}
	}
	f.Table = rows
}
