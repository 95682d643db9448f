package mapcmd

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxTitleRows is how many rows are searched for a header that is not the first line.
const maxTitleRows = 50

// separatorLine matches the first line with which a file tells Excel its separator.
var separatorLine = text.MustCompile(`^"?(?i:sep)=(.)"?[,;\t ]*$`)

// isSeparatorLine reports whether line is an Excel "sep=" line. It returns an error if the line
// declares a different separator from -colsep.
func (f *rowFormat) isSeparatorLine(line string) (bool, error) {
	named := separatorLine.FindStringSubmatch(line)
	switch {
	case named == nil || f.separator.MatchString("="):
		return false, nil
	case !f.separator.MatchString(named[1]):
		return false, fmt.Errorf("line 1 (%q) declares a different separator; hint: use %s", line, hints.ColsepFlag(named[1]))
	}
	return true, nil
}

// columnUse describes how a command line refers to the columns of its table.
type columnUse struct {
	parser    *replacement.Parser
	names     []string // words in braces that could be names of columns, but are not
	number    int      // the largest number in braces that has no column, or 0
	usesName  bool     // the command uses the name of one of the list's columns
	usesInput bool     // the command uses any replacement string
}

// newColumnUse returns how texts refer to the columns of a list.
func newColumnUse(parser *replacement.Parser, texts []string, l *valueList) *columnUse {
	u := &columnUse{parser: parser}
	withoutNames := *parser
	withoutNames.Names = slices.DeleteFunc(slices.Clone(parser.Names), func(name string) bool { return slices.Contains(l.first, name) })

	for _, text := range texts {
		unknown := parser.UnknownNames(text)
		u.usesName = u.usesName || len(withoutNames.UnknownNames(text)) > len(unknown)
		u.usesInput = u.usesInput || parser.Parse(text).HasReplacement()
		u.number = max(u.number, parser.LargestUnknownNumber(text))
		u.names = append(u.names, slices.DeleteFunc(unknown, isCode)...)
	}
	return u
}

// isCode reports whether a text in braces belongs to a script or to JSON, as in awk '{print $1}'.
func isCode(text string) bool { return hints.FoldName(text) == "" || strings.ContainsAny(text, `$;="`) }

// wordFor returns a {name} or {number} from the command that would refer to one of cells if they
// were the first row, or "".
func (u *columnUse) wordFor(cells []string) string {
	if name := u.nameFor(cells); name != "" {
		return name
	}
	if u.number > 0 && u.number < u.parser.Width+len(cells) {
		return u.parser.Left + strconv.Itoa(u.number) + u.parser.Right
	}
	return ""
}

// nameFor returns a {name} from the command that matches one of cells, or "".
func (u *columnUse) nameFor(cells []string) string {
	for _, name := range u.names {
		if slices.ContainsFunc(cells, func(cell string) bool { return hints.FoldName(cell) == hints.FoldName(name) }) {
			return u.parser.Left + name + u.parser.Right
		}
	}
	return ""
}

// checkColumns returns an error if the command refers to a column that map fails to recognize, for
// example because the separator is wrong. Each task would otherwise get the literal {name} instead
// of its cell. Other words in braces are left as text.
func (o *mapOptions) checkColumns() error {
	if o.colsep == nil {
		return nil
	}

	texts := o.replacedTexts()
	for _, l := range o.table.lists {
		if err := o.table.checkList(l, newColumnUse(o.parser(), texts, l)); err != nil {
			return err
		}
	}

	if o.header {
		hints.WarnOfUnknownColumns(o.parser(), texts, o.warn)
	}
	return nil
}

// checkList checks one list for a wrong separator, a missing -header, or a title above the header.
func (t *inputTable) checkList(l *valueList, use *columnUse) error {
	if use.usesName { // so its first row is the header, and the separator is right
		return nil
	}

	if err := checkSeparator(l, use); err != nil {
		return err
	}
	if word := use.nameFor(l.first); word != "" && !t.o.header && !use.usesInput {
		return fmt.Errorf("%s: %s isn't a column; hint: if the first row has the column names, add -header", l.name, word)
	}
	if err := t.checkFirstRow(l, use); err != nil {
		return err
	}

	if t.o.header {
		t.warnOfOddHeader(l)
	}
	return nil
}

// checkSeparator returns an error if another separator would give the list a column that the command line needs.
func checkSeparator(l *valueList, use *columnUse) error {
	wordFor := use.nameFor
	if l.width == 1 {
		wordFor = use.wordFor
	}

	cell, separator := hints.FindUnsplit(l.first, func(parts []string) bool { return wordFor(parts) != "" })
	if cell == "" {
		return nil
	}
	return fmt.Errorf("%s: %s isn't a column; hint: to split the cell %q, use %s",
		l.name, wordFor(strings.Split(cell, separator)), phrase.Shorten(cell, 80), hints.ColsepFlag(separator))
}

// checkFirstRow returns an error if a column that the command needs appears only in a later row,
// which suggests that the rows above it are a title.
func (t *inputTable) checkFirstRow(l *valueList, use *columnUse) error {
	isSingleCell := countFilled(l.first) <= 1
	looksForNames := t.o.header && len(use.names) > 0
	looksForNumber := l.width == 1 && use.number > 0
	if !looksForNames && !looksForNumber {
		return nil
	}

	rows := 0
	for row, err := range l.lookAhead {
		if err != nil {
			return err
		}

		cells, _ := t.format.split(row)
		if word := use.wordInTitledTable(l, cells); word != "" {
			return fmt.Errorf("%s: %s is a column in the row %q, but not in the first row; hint: %s; hint: if it's plain text, choose another placeholder with -I",
				l.name, word, phrase.Shorten(row, 40), t.remedyForTitle())
		}

		// Stop early on standard input, which may be slow, so that the first task doesn't wait
		// needlessly.
		rows++
		isOrdinary := use.usesInput && !isSingleCell && countFilled(cells) <= countFilled(l.first)
		if rows == maxTitleRows || isOrdinary && l.file == nil {
			break
		}
	}
	return nil
}

// remedyForTitle returns the advice for a first row that looks like a title. Without a header, it may be a short row of data.
func (t *inputTable) remedyForTitle() string {
	if t.o.header {
		return "remove the lines above that row"
	}
	return "remove the lines above that row, or if the first row is data, add its missing separators"
}

// wordInTitledTable returns a word in braces from the command which suggests that cells are the
// table's real first row, or "".
func (u *columnUse) wordInTitledTable(l *valueList, cells []string) string {
	if l.width == 1 && len(cells) > 1 {
		return u.wordFor(cells)
	}

	// The table may have another separator too.
	hasName := func(parts []string) bool { return u.nameFor(parts) != "" }
	if cell, separator := hints.FindUnsplit(cells, hasName); cell != "" && len(cells) == 1 {
		cells = strings.Split(cell, separator)
	}

	// A data cell can match a word of a script by chance, so also require that the first row has
	// fewer cells, as a title would.
	if u.usesInput && countFilled(cells) <= countFilled(l.first) {
		return ""
	}
	return u.nameFor(cells)
}

// warnOfOddHeader prints a warning if a header looks like a title, or like a row with another separator.
func (t *inputTable) warnOfOddHeader(l *valueList) {
	header := phrase.Shorten(l.first[0], 80)
	cell, separator := hints.FindUnsplit(l.first, func([]string) bool { return true })
	switch {
	case l.width == 1 && cell != "":
		t.note(fmt.Sprintf("%s: the header has only one column, %q; hint: to split it, use %s", l.name, header, hints.ColsepFlag(separator)))
	case l.width > 1 && countFilled(l.first[1:]) == 0:
		t.note(fmt.Sprintf("%s: the header has only one name, %q; hint: if that's a title, remove the lines above the column names", l.name, header))
	}
}

// countFilled returns how many cells are not empty.
func countFilled(cells []string) int {
	filled := 0
	for _, cell := range cells {
		if cell != "" {
			filled++
		}
	}
	return filled
}
