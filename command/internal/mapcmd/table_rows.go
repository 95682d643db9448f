package mapcmd

import (
	"fmt"
	"slices"
	"strings"
)

// tableRow is a row of a table, before it is split into cells.
type tableRow struct {
	text string
	line int // the number of the line on which it begins
}

// lastLine returns the line on which the row ends.
func (r tableRow) lastLine() int { return r.line + strings.Count(r.text, "\n") }

// rowJoiner joins the lines of a table into rows. A row has several lines if a quoted cell has line breaks.
type rowJoiner struct {
	format *rowFormat
	lines  []tableRow // of the incomplete row
	size   int        // of these lines, in bytes
	opened int        // the line on which the open cell begins
}

// add adds a line, and returns the rows that it completes.
func (j *rowJoiner) add(line tableRow) ([]tableRow, error) {
	if len(j.lines) > 0 {
		return j.continueCell(line)
	}
	return j.beginRow(line), nil
}

// beginRow handles the first line of a row. It returns the row, or nil if the line ends inside a
// quoted cell.
func (j *rowJoiner) beginRow(line tableRow) []tableRow {
	if !j.format.hasQuotes(line.text) {
		return []tableRow{line}
	}
	if _, state := j.format.readCSV(line.text); state != quoteOpen {
		return []tableRow{line}
	}

	j.opened = line.line
	j.lines = []tableRow{line}
	j.size = len(line.text)
	return nil
}

// continueCell handles a line that begins inside a quoted cell, and returns any rows that it
// completes.
func (j *rowJoiner) continueCell(line tableRow) ([]tableRow, error) {
	j.size += 1 + len(line.text)
	if j.size > maxInputBytes {
		rows, err := j.giveUp(fmt.Sprintf("isn't closed within %d bytes", maxInputBytes))
		return append(rows, j.beginRow(line)...), err
	}

	cells, state := j.format.readCSV(`"` + line.text)
	if state == quoteStray {
		rows, err := j.giveUp(fmt.Sprintf("isn't closed before the quote in line %d", line.line))
		return append(rows, j.beginRow(line)...), err
	}

	j.lines = append(j.lines, line)
	if state == quotesClosed {
		return []tableRow{j.takeRow()}, nil
	}

	if len(cells) > 1 { // the line closes one cell and opens another
		j.opened = line.line
	}
	return nil, nil
}

// takeRow returns the collected lines as one row.
func (j *rowJoiner) takeRow() tableRow {
	var texts []string
	for _, line := range j.lines {
		texts = append(texts, line.text)
	}

	row := tableRow{text: strings.Join(texts, "\n"), line: j.lines[0].line}
	j.lines = nil
	return row
}

// finish returns the rows that are left at the end of the table.
func (j *rowJoiner) finish() ([]tableRow, error) {
	if len(j.lines) == 0 {
		return nil, nil
	}
	return j.giveUp("is never closed")
}

// giveUp handles a quoted cell that isn't properly closed. If the format is often written without
// quoting, it treats the quote as text, and returns each collected line as a row. Otherwise it
// returns an error.
func (j *rowJoiner) giveUp(fault string) ([]tableRow, error) {
	rows := j.lines
	j.lines = nil
	if j.format.mayLackQuoting() {
		return rows, nil
	}
	return nil, fmt.Errorf(`line %d has a quote that %s; hint: end the cell with a quote, and write quotes inside it as ""; `+
		"hint: if the quotes are plain text, add -no-quotes",
		j.opened, fault)
}

// mayHideRows reports whether a multi-line row may really be several rows, whose quotes were meant
// as plain text.
func (j *rowJoiner) mayHideRows(row tableRow) bool {
	if !strings.Contains(row.text, "\n") {
		return false
	}
	if j.format.mayLackQuoting() {
		return true
	}

	cells, _ := j.format.split(row.text)
	return slices.ContainsFunc(cells, func(cell string) bool {
		return strings.Contains(cell, "\n") && strings.ContainsRune(cell, j.format.comma)
	})
}
