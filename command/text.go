package command

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/scagent/scagent/command/printable"
	"github.com/scagent/scagent/tasks"
)

// Texts for messages.
var (
	clean   = printable.Text
	shorten = tasks.Shorten
	plural  = tasks.Plural
)

// table is rows of cells. The first row is the header.
type table [][]string

// String aligns the columns and cleans the cells.
func (t table) String() string {
	var b strings.Builder
	w := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	for _, row := range t {
		for i, cell := range row {
			row[i] = clean(cell)
		}
		fmt.Fprintln(w, strings.Join(row, "\t"))
	}
	w.Flush()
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

// convert converts a list of strings to another string type, such as roles.
func convert[To, From ~string](list []From) []To {
	return each(list, func(w From) To { return To(w) })
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// Text that a shell would reject, such as a single quote without a second one, is part of a word.
var (
	shellWord  = regexp.MustCompile(`(?s)(?:[^ \t\n'"\\]+|\\.|'[^']*'|"(?:[^"\\]|\\.)*"|['"\\])+`)
	quotedPart = regexp.MustCompile(`(?s)\\.|'[^']*'|"(?:[^"\\]|\\.)*"`)
	escapedIn  = regexp.MustCompile("(?s)\\\\([$`\"\\\\\n])") // double quotes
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
