// Package replacement finds replacement strings, such as {} and {1/.}, in the words of a command,
// and fills in the values of an input of scagent map.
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
	Text    string     // the whole input; several values are joined with tabs
	Values  []string   // nil if Text is the only value
	Columns [][]string // the values for {1}, {2} and so on; empty where one is missing
	Seq     int        // the position among all inputs, starting at 1
	Index   uint32     // the task's index: its number in -array, or else Seq-1

	// Short is this input without the empty cells that pad its short rows, or nil if there is no
	// padding.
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

// slotMark is tasks.SlotMark, which a worker replaces.
const slotMark = "{%}"

// WithMaskedSlotMarks returns a copy of in whose values have other text of the same length in place
// of each {%}. It is for slotmark.KeepLiteral.
func (in *Input) WithMaskedSlotMarks() *Input {
	mask := func(value string) string { return strings.ReplaceAll(value, slotMark, "{=}") }

	masked := *in
	masked.Text = mask(in.Text)
	masked.Values = mapValues(in.Values, mask)
	masked.Columns = nil
	for _, column := range in.Columns {
		masked.Columns = append(masked.Columns, mapValues(column, mask))
	}
	return &masked
}

// Word is a parsed word of a command, made of literal text and replacement strings.
type Word []Part

// Part is a piece of a Word. It is literal Text if Of is nil. Otherwise it is a replacement string,
// and Of returns its values for an input.
type Part struct {
	Text string
	Of   func(in *Input) []string
}

// IsSlot reports whether p is the replacement string {%}.
func (p Part) IsSlot() bool { return p.Of != nil && slices.Equal(p.Of(&Input{}), []string{slotMark}) }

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

// Arguments expands w into program arguments for an input. It returns several if w is just a
// replacement string with several values.
func (w Word) Arguments(in *Input) []string {
	if w.IsReplacement() {
		return w[0].Of(in)
	}
	return []string{w.Fill(in, AsIs)}
}

// Split breaks up in, so that w expands to a single name for each of the resulting inputs. If w
// contains a replacement string with several values, such as {} with -N 2, there is one input per
// value. Otherwise the result is just in.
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

// LacksValue reports whether a replacement string in w has no value for in. That happens to {2} if
// the last task of -N 2 gets only one value.
func (w Word) LacksValue(in *Input) bool {
	return slices.ContainsFunc(w, func(p Part) bool { return p.Of != nil && len(p.Of(in)) == 0 })
}

// AsIs returns s.
func AsIs(s string) string { return s }

// Modifiers lists the suffixes of replacement strings, such as / in {1/}, with their effect on the
// value.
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

// Parser finds replacement strings in a text. Create one with Syntax.Parser.
type Parser struct {
	Whole       string   // the argument of -I, which stands for the whole input; may be empty
	Left, Right string   // the delimiters of the other replacement strings; empty if there are none
	Width       int      // the number of numbered values, such as {1} and {2}
	Names       []string // the names of the values, for {name}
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
	start := 0 // where the text after the last replacement string begins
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

// UnknownNames returns the words in braces in s that aren't replacement strings, with their
// modifiers removed. It ignores numbers, and shell variables such as ${name}.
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

// repeatable matches a text after which a number in braces is a regular expression's repeat count
// or a shell variable, rather than a replacement string.
var repeatable = text.MustCompile(`[[:alnum:]\]).$\\]$`)

// LargestUnknownNumber returns the largest number in braces in s that isn't a replacement string,
// or 0. It ignores repeat counts in regular expressions, such as [0-9]{4}, and shell variables,
// such as ${2}.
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

// valuesFor returns the function that supplies the values for text, which was found between braces.
// It returns nil if text isn't a replacement string.
func (r *Parser) valuesFor(text string) func(*Input) []string {
	if text == "%" { // left as it is for the worker, which knows the slot number
		return func(*Input) []string { return []string{slotMark} }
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
					return nil // the last task of -N may have fewer values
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
