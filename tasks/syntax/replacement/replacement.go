// Package replacement finds replacement strings, such as {} and {1/.}, in the words of a command, and fills in the
// values of an input of scagent map. It is no part of the stable API.
package replacement

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// Input is one input of scagent map.
type Input struct {
	Text    string     // if there are several values: all, with tabs between them
	Values  []string   // nil: the text is the only value
	Columns [][]string // by number, from 0: the value, or nothing if it is missing
	Seq     int        // from 1, among all inputs
	Index   uint32     // of its task: the number of -array, else Seq-1

	// Short is the input without the empty cells that fill up its short rows; nil: it has none.
	Short *Input
}

// InputOf returns an input in which each value is a column.
func InputOf(values []string, seq int) *Input {
	in := &Input{Text: strings.Join(values, "\t"), Values: values, Seq: seq}
	for i := range values {
		in.Columns = append(in.Columns, values[i:i+1])
	}
	return in
}

// Word is text with replacement strings in it.
type Word []Part

// Part is text or, if Of is not nil, a replacement string, for which Of returns the values.
type Part struct {
	Text string
	Of   func(in *Input) []string
}

// HasReplacement reports whether the word has a replacement string.
func (w Word) HasReplacement() bool {
	return slices.ContainsFunc(w, func(p Part) bool { return p.Of != nil })
}

// IsReplacement reports whether the word is a replacement string and nothing else.
func (w Word) IsReplacement() bool { return len(w) == 1 && w[0].Of != nil }

// Fill returns the text for an input. The values of replacement strings are quoted with quote.
func (w Word) Fill(in *Input, quote func(string) string) string {
	if len(w) == 1 && w[0].Of == nil {
		return w[0].Text
	}

	var b strings.Builder
	for _, p := range w {
		if p.Of == nil {
			b.WriteString(p.Text)
			continue
		}
		b.WriteString(strings.Join(mapValues(p.Of(in), quote), " "))
	}
	return b.String()
}

// Arguments returns the arguments of a program for an input. There are several if the word is a
// replacement string with several values.
func (w Word) Arguments(in *Input) []string {
	if w.IsReplacement() {
		return w[0].Of(in)
	}
	return []string{w.Fill(in, AsIs)}
}

// Split returns the inputs for which the word names one thing each. If the word has a replacement string with several
// values, such as {} with -N 2, there is an input for each value. Otherwise the only one is in.
func (w Word) Split(in *Input) []*Input {
	hasSeveral := func(p Part) bool { return p.Of != nil && len(p.Of(in)) > 1 }
	if !slices.ContainsFunc(w, hasSeveral) {
		return []*Input{in}
	}

	var inputs []*Input
	for _, value := range in.Values {
		single := *in
		single.Values = []string{value}
		inputs = append(inputs, &single)
	}
	return inputs
}

// LacksValue reports whether a replacement string of the word has no value, as {2} in a last task with one input.
func (w Word) LacksValue(in *Input) bool {
	return slices.ContainsFunc(w, func(p Part) bool { return p.Of != nil && len(p.Of(in)) == 0 })
}

// AsIs returns s.
func AsIs(s string) string { return s }

// Modifiers are the endings of replacement strings, such as / in {1/}, with their effect on the value.
var Modifiers = []struct {
	Suffix string
	Of     func(value string) string
}{
	{"", AsIs},
	{".", withoutExt},
	{"/", baseName},
	{"//", dirName},
	{"/.", func(s string) string { return withoutExt(baseName(s)) }},
}

// maxReplacementBytes is the longest text between the braces of a replacement string.
const maxReplacementBytes = 1000

// Parser finds replacement strings in a text. Syntax.Parser makes it.
type Parser struct {
	Whole       string   // the string of -I, which stands for the input; may be empty
	Left, Right string   // the braces of all other strings; empty: there are no others
	Width       int      // how many values have numbers
	Names       []string // of the values
}

// AllValues returns the values for {}.
func AllValues(in *Input) []string {
	if in.Values == nil {
		return []string{in.Text}
	}
	return in.Values
}

// Parse returns the parts of a text.
func (r *Parser) Parse(s string) Word {
	var w Word
	start := 0 // of the text after the last replacement string
	for i := range s {
		if i < start {
			continue
		}
		if of, n := r.parseAt(s[i:]); n > 0 {
			w = append(w, Part{Text: s[start:i]}, Part{Of: of})
			start = i + n
		}
	}

	w = append(w, Part{Text: s[start:]})

	return slices.DeleteFunc(w, func(p Part) bool { return p.Of == nil && p.Text == "" })
}

// UnknownNames returns the words in braces that are plain text in s, without modifiers. It omits numbers, and the
// variables of a shell, such as ${name}.
func (r *Parser) UnknownNames(s string) []string {
	if r.Left == "" {
		return nil
	}

	var names []string
	for _, part := range r.Parse(s) {
		pieces := strings.Split(part.Text, r.Left)
		for i, piece := range pieces[1:] {
			inner, _, closed := strings.Cut(piece, r.Right)
			name := strings.TrimRight(inner, "./")

			isVariable := strings.HasSuffix(pieces[i], "$")
			isNumber := strings.Trim(name, "0123456789,") == ""
			if closed && !isVariable && !isNumber {
				names = append(names, name)
			}
		}
	}
	return names
}

// repeatable matches the end of a text after which a number in braces is a count of a regular expression, or a variable.
var repeatable = text.MustCompile(`[[:alnum:]\]).$\\]$`)

// LargestUnknownNumber returns the largest number in braces that is plain text in s, or 0. It omits the counts of regular
// expressions, such as [0-9]{4}, and the variables of a shell, such as ${2}.
func (r *Parser) LargestUnknownNumber(s string) int {
	if r.Left == "" {
		return 0
	}

	largest := 0
	for _, part := range r.Parse(s) {
		pieces := strings.Split(part.Text, r.Left)
		for i, piece := range pieces[1:] {
			inner, _, closed := strings.Cut(piece, r.Right)
			n, err := strconv.Atoi(strings.TrimRight(inner, "./"))
			if closed && err == nil && !repeatable.MatchString(pieces[i]) {
				largest = max(largest, n)
			}
		}
	}
	return largest
}

// parseAt parses the replacement string at the beginning of s. of returns its values. The length is 0 if s
// begins with other text.
func (r *Parser) parseAt(s string) (of func(*Input) []string, length int) {
	if r.Whole != "" && strings.HasPrefix(s, r.Whole) {
		return AllValues, len(r.Whole)
	}

	inner, ok := strings.CutPrefix(s, r.Left)
	if !ok || r.Left == "" {
		return nil, 0
	}
	inner, _, ok = strings.Cut(inner[:min(len(inner), maxReplacementBytes)], r.Right)
	if !ok {
		return nil, 0
	}

	of = r.valuesFor(inner)
	if of == nil {
		return nil, 0
	}
	return of, len(r.Left) + len(inner) + len(r.Right)
}

// valuesFor returns the values for the text between two braces; nil if that is no replacement string.
func (r *Parser) valuesFor(text string) func(*Input) []string {
	if text == "%" { // the worker knows the number of the slot
		return func(*Input) []string { return []string{"{%}"} }
	}
	if text == "#" {
		return func(in *Input) []string { return []string{strconv.Itoa(in.Seq)} }
	}

	for _, m := range Modifiers {
		name, ok := strings.CutSuffix(text, m.Suffix)
		if !ok {
			continue
		}
		if name == "" {
			return func(in *Input) []string { return mapValues(AllValues(in), m.Of) }
		}
		if n := r.valueIndex(name); n >= 0 {
			return func(in *Input) []string {
				if n >= len(in.Columns) {
					return nil // the last task of -N has fewer
				}
				return mapValues(in.Columns[n], m.Of)
			}
		}
	}
	return nil
}

func mapValues(values []string, of func(string) string) []string {
	values = slices.Clone(values)
	for i := range values {
		values[i] = of(values[i])
	}
	return values
}

// valueIndex returns the index of the value with a name or number; -1 if there is no such value.
func (r *Parser) valueIndex(name string) int {
	if n := slices.Index(r.Names, name); n >= 0 {
		return n
	}

	n, err := strconv.Atoi(name)
	isPlainNumber := err == nil && strconv.Itoa(n) == name // without a sign or leading zeros
	if isPlainNumber && n > 0 && n <= r.Width {
		return n - 1
	}
	return -1
}

var (
	lastExt     = text.MustCompile(`\.[^./]*$`)
	lastElement = text.MustCompile(`/*[^/]*/*$`)
)

func baseName(s string) string { return s[strings.LastIndexByte(s, '/')+1:] }

func withoutExt(s string) string { return lastExt.ReplaceAllString(s, "") }

// dirName returns the text before the last slash. It does not simplify the path, because a part of
// it may be a link on the worker.
func dirName(s string) string {
	dir := lastElement.ReplaceAllString(s, "")
	if dir == "" && strings.HasPrefix(s, "/") {
		return "/"
	}
	return cmp.Or(dir, ".")
}
