package mapcmd

import (
	"bytes"
	"fmt"
	"strings"
)

// cellBorders are the bytes that can precede or follow a cell in the common CSV dialects.
const cellBorders = ",;\t|\r\n"

const byteOrderMark = "\xef\xbb\xbf"

// cellState is the state of a scan through a stream that may be CSV.
type cellState int

const (
	atCellStart cellState = iota
	inPlainCell
	inQuotedCell
	afterQuote // in a quoted cell; the next byte says whether the quote has closed it
	finished   // the warning is printed, or the stream is not CSV
)

// cutCellWatch warns once if a -pipe block ends inside a quoted CSV cell. It waits until the cell
// is properly closed, because text that isn't CSV can contain unpaired quotes too.
type cutCellWatch struct {
	note    func(string) // if nil, nothing is checked
	isTable bool         // known to be a table, so a stray quote is only a flaw in one row

	state    cellState
	cutAfter int64 // the line at which the present cell was cut, or 0
}

// read scans the header or the next block. lastLine is the number of the block's last line.
func (w *cutCellWatch) read(block *pieces, lastLine int64) {
	if w.note == nil {
		return
	}

	for _, part := range block.parts {
		if w.state == atCellStart {
			part = bytes.TrimPrefix(part, []byte(byteOrderMark))
		}
		for len(part) > 0 && w.state != finished {
			part = w.advance(part)
		}
	}

	switch {
	case w.state == afterQuote: // the stream ends without a newline
		w.closeCell()
	case w.state == inQuotedCell && w.cutAfter == 0:
		w.cutAfter = lastLine
	}
}

// advance reads the text up to its next quote, or the byte after a quote, and returns the rest.
func (w *cutCellWatch) advance(text []byte) []byte {
	if w.state == afterQuote {
		w.followQuote(text[0])
		return text[1:]
	}

	before, rest, hasQuote := bytes.Cut(text, []byte{'"'})
	if w.state != inQuotedCell && len(before) > 0 {
		w.state = inPlainCell
		if isCellBorder(before[len(before)-1]) {
			w.state = atCellStart
		}
	}

	switch {
	case !hasQuote:
	case w.state == atCellStart:
		w.state = inQuotedCell
	case w.state == inQuotedCell:
		w.state = afterQuote
	case !w.isTable:
		w.state = finished
	}
	return rest
}

func (w *cutCellWatch) followQuote(next byte) {
	switch {
	case next == '"':
		w.state = inQuotedCell
	case isCellBorder(next):
		w.closeCell()
	case w.isTable:
		w.state = inPlainCell
		w.cutAfter = 0
	default:
		w.state = finished
	}
}

func (w *cutCellWatch) closeCell() {
	if w.cutAfter == 0 {
		w.state = atCellStart
		return
	}

	w.state = finished
	w.note(fmt.Sprintf("-pipe split a quoted CSV cell after line %d, so tasks get incomplete rows; "+
		"hint: split the data into files with a CSV tool and use -stdin {}, or use -colsep without -pipe", w.cutAfter))
}

func isCellBorder(b byte) bool { return strings.IndexByte(cellBorders, b) >= 0 }
