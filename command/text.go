package command

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/printable"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// Texts for messages.
var (
	clean   = printable.Text
	shorten = tasks.Shorten
	plural  = tasks.Plural
)

// table is rows of cells. The first row is the header.
type table [][]string

// leastWidth is the smallest width to which tables are shortened.
const leastWidth = 100

// leastColumn has the headings of the columns that may be shortened, with their smallest widths.
var leastColumn = map[string]int{"NAME": 24, "WORKER": 16, "COMMAND": 16, "INPUT": 10, "DETAILS": 30, "DATA": 20}

// String aligns the columns and cleans the cells.
func (t table) String() string { return t.within(0) }

// within is String for a terminal with a number of columns; 0: no limit. It shortens the widest columns until the lines
// fit. A cell that is cut ends with "…".
func (t table) within(columns int) string {
	if len(t) == 0 {
		return ""
	}
	widths, line := make([]int, len(t[0])), -2
	for i := range widths {
		for _, row := range t {
			widths[i] = max(widths[i], utf8.RuneCountInString(clean(row[i])))
		}
		line += widths[i] + 2
	}
	for ; columns > 0 && line > max(columns, leastWidth); line-- {
		widest := -1
		for i, n := range widths {
			if least, may := leastColumn[t[0][i]]; may && n > least && (widest < 0 || n >= widths[widest]) {
				widest = i
			}
		}
		if widest < 0 {
			break
		}
		widths[widest]--
	}
	var b strings.Builder
	for _, row := range t {
		for i, cell := range each(row, clean) {
			if utf8.RuneCountInString(cell) > widths[i] {
				cell = shorten(cell, widths[i]-1)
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

// fields are lines of a name and a value.
type fields struct{ table }

// add adds a line unless the value is empty.
func (f *fields) add(name, value string) {
	if value != "" {
		f.table = append(f.table, []string{name + ":", value})
	}
}

// each returns the results of f for the elements of a list.
func each[From, To any](list []From, f func(From) To) []To {
	var results []To
	for _, e := range list {
		results = append(results, f(e))
	}
	return results
}

// entry returns the value of a key. It adds a zero value if the map lacks the key.
func entry[K comparable, V any](m map[K]*V, key K) *V {
	if m[key] == nil {
		m[key] = new(V)
	}
	return m[key]
}

// convert converts a list of strings to another string type, such as roles.
func convert[To, From ~string](list []From) []To {
	return each(list, func(w From) To { return To(w) })
}

// textIf returns text if the condition holds, and otherwise an empty one.
func textIf(condition bool, text string) string {
	if condition {
		return text
	}
	return ""
}

// prefixed returns a value with a prefix, or nothing if the value is empty.
func prefixed(prefix, value string) string { return textIf(value != "", prefix+value) }

func yesNo(b bool) string { return cmp.Or(textIf(b, "yes"), "no") }

// Text that a shell would reject, such as a single quote without a second one, is part of a word.
var (
	shellWord  = text.MustCompile(`(?s)(?:[^ \t\n'"\\]+|\\.|'[^']*'|"(?:[^"\\]|\\.)*"|['"\\])+`)
	quotedPart = text.MustCompile(`(?s)\\.|'[^']*'|"(?:[^"\\]|\\.)*"`)
	escapedIn  = text.MustCompile("(?s)\\\\([$`\"\\\\\n])") // double quotes
)

// splitWords splits a line as a shell does, without expansions.
func splitWords(line string) []string {
	if !strings.ContainsAny(line, `'"\`) { // the usual case
		return strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" \t\n", r) })
	}
	words := shellWord.FindAllString(line, -1)
	for i, w := range words {
		words[i] = quotedPart.ReplaceAllStringFunc(w, func(part string) string {
			switch part[0] {
			case '\'':
				return strings.Trim(part, "'")
			case '"':
				return escapedIn.ReplaceAllString(part[1:len(part)-1], "$1")
			}
			return part[1:]
		})
	}
	return words
}

// joinNonEmpty joins the texts that are not empty.
func joinNonEmpty(separator string, texts ...string) string {
	return strings.Join(slices.DeleteFunc(texts, func(s string) bool { return s == "" }), separator)
}
