package mapcmd

import (
	"fmt"
	"strings"
)

// rowJoiner joins the lines of a table into rows. A row has several lines if a quoted cell has line breaks.
type rowJoiner struct {
	format *rowFormat
	row    strings.Builder // the lines of the incomplete row
	opened int             // the line on which the open cell begins; 0: no cell is open
}

// add adds the line with a number, and returns the row if the line completes it.
func (j *rowJoiner) add(line string, number int) (row string, complete bool, err error) {
	if j.opened != 0 {
		return j.continueCell(line, number)
	}

	if !j.format.hasQuotes(line) {
		return line, true, nil
	}
	if _, state := j.format.readCSV(line); state != quoteOpen {
		return line, true, nil
	}

	j.opened = number
	j.row.WriteString(line)
	return "", false, nil
}

// continueCell is add for a line that begins inside a quoted cell.
func (j *rowJoiner) continueCell(line string, number int) (row string, complete bool, err error) {
	j.row.WriteString("\n" + line)
	if j.row.Len() > maxInputBytes {
		return "", false, j.unclosedError(fmt.Sprintf("is not closed within %d bytes", maxInputBytes))
	}

	cells, state := j.format.readCSV(`"` + line)
	switch state {
	case quoteStray:
		return "", false, j.unclosedError(fmt.Sprintf("is not closed before the quote in line %d", number))
	case quoteOpen:
		if len(cells) > 1 { // the line closes one cell and opens another
			j.opened = number
		}
		return "", false, nil
	}

	row = j.row.String()
	j.row.Reset()
	j.opened = 0
	return row, true, nil
}

// finish returns an error if the table ends inside a quoted cell.
func (j *rowJoiner) finish() error {
	if j.opened == 0 {
		return nil
	}
	return j.unclosedError("is never closed")
}

func (j *rowJoiner) unclosedError(fault string) error {
	return fmt.Errorf(`line %d has a quote that %s; end the cell with a quote, and write each quote inside it as ""`, j.opened, fault)
}
