package mapcmd

import (
	"encoding/csv"
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"
)

// quoting is the state of the quoted cells of a row.
type quoting int

const (
	quotesClosed quoting = iota // each quoted cell is complete
	quoteOpen                   // the text ends inside a quoted cell
	quoteStray                  // a quoted cell has text after its closing quote
)

// blanks are removed around cells that have no quotes.
const blanks = " \t\r\n\v\f"

// rowFormat splits the rows of a table into cells.
type rowFormat struct {
	separator *regexp.Regexp
	comma     rune // the separator if it is one character, or 0
	quotes    bool // cells may be in quotes
	trim      bool // blanks around cells are removed
}

// newRowFormat returns the format of the table's rows. o.colsep must not be nil.
func (o *shape) newRowFormat() *rowFormat {
	f := &rowFormat{separator: o.colsep, trim: o.colsep != tabs}

	text, literal := o.colsep.LiteralPrefix()
	if literal && utf8.RuneCountInString(text) == 1 && !strings.ContainsAny(text, "\"\r\n") {
		f.comma, _ = utf8.DecodeRuneInString(text)
		f.quotes = !o.noQuotes
	}
	return f
}

// mayLackQuoting reports whether tables in this format are often written without quoting. That is
// true of tab-separated tables: spreadsheets quote their cells, but cut, awk and databases don't.
func (f *rowFormat) mayLackQuoting() bool { return f.comma == '\t' }

// split splits a row into cells. If the quoting isn't valid CSV, it treats all quotes as plain
// text, and returns a state other than quotesClosed.
func (f *rowFormat) split(row string) ([]string, quoting) {
	if !f.hasQuotes(row) {
		return f.splitPlain(row), quotesClosed
	}

	cells, state := f.readCSV(row)
	if state != quotesClosed {
		return f.splitPlain(row), state
	}
	return cells, state
}

// hasQuotes reports whether a row may have quoted cells.
func (f *rowFormat) hasQuotes(row string) bool {
	return f.quotes && strings.Contains(row, `"`)
}

// isEmpty reports whether a row consists of separators and blanks, as the empty row of a spreadsheet does.
func (f *rowFormat) isEmpty(row string) bool {
	return f.comma != 0 && strings.Trim(row, blanks+string(f.comma)) == ""
}

func (f *rowFormat) splitPlain(row string) []string {
	cells := f.separator.Split(row, -1)
	if f.trim {
		for i := range cells {
			cells[i] = strings.Trim(cells[i], blanks)
		}
	}
	return cells
}

// readCSV returns the cells of a row of CSV. With quoteOpen, the last cell is the incomplete one.
func (f *rowFormat) readCSV(row string) ([]string, quoting) {
	row = strings.ReplaceAll(row, "\r\n", "\n") // as the reader does, so that its positions apply to row

	r := csv.NewReader(strings.NewReader(row))
	r.Comma = f.comma
	r.LazyQuotes = true                            // a quote inside a cell is text, as in: 5" disk
	r.TrimLeadingSpace = !unicode.IsSpace(f.comma) // it would remove the separator after an empty cell

	cells, err := r.Read()
	if err != nil || r.InputOffset() < int64(len(row)) { // an input of -0 can have line breaks anywhere
		return f.splitPlain(row), quotesClosed
	}

	starts := lineOffsets(row)
	for i, cell := range cells {
		line, column := r.FieldPos(i)
		start := min(starts[line-1]+column-1, len(row))

		source, isQuoted := strings.CutPrefix(row[start:], `"`)
		if !isQuoted {
			if f.trim {
				cells[i] = strings.Trim(cell, blanks)
			}
			continue
		}

		// LazyQuotes also accepts incomplete cells. A complete cell can be written back as it was read.
		written := strings.ReplaceAll(cell, `"`, `""`)
		switch {
		case source == written:
			return cells, quoteOpen
		case !strings.HasPrefix(source, written+`"`):
			return nil, quoteStray
		}
	}
	return cells, quotesClosed
}

// lineOffsets returns the index of the first byte of each line.
func lineOffsets(text string) []int {
	starts := []int{0}
	for line := range strings.Lines(text) {
		starts = append(starts, starts[len(starts)-1]+len(line))
	}
	return starts
}
