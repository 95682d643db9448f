package mapcmd

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/scagent/scagent/command/internal/shellwords"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// foreignLines matches inputs by number to joblog rows that a different command wrote, for
// -resume-failed. A joblog records commands and not inputs. So a row is matched to the input with
// its number only if it contains that input, and differs from the other rows only in those places.
//
// A row that the current command would produce for some input isn't foreign. If such a row doesn't
// match the input with its number, the list of inputs has changed.
type foreignLines struct {
	present *regexp.Regexp // matches the lines of the present command
	grouped bool           // a task has several inputs
	lines   []foreignLine  // the first foreign line of each number, in the order of the log
	byNum   map[int]int    // the index in lines for each input number
}

type foreignLine struct {
	text string // the words, without the quotes of the shell
	done bool   // the last task with this number ended with 0
}

// wildcard marks text that comes from an input. wordBreak separates words. Commands contain neither.
const (
	wildcard  = "\x01"
	wordBreak = "\x00"
)

// scriptSeparators end a word in the script of a shell.
const scriptSeparators = " \t\n;|&"

func newForeignLines(t *taskTemplate) *foreignLines {
	return &foreignLines{present: linePattern(t), grouped: t.grouped, byNum: map[int]int{}}
}

// filledIn matches the text that replacement strings expand to for the sample input in linePattern.
var filledIn = text.MustCompile(`\x01(?:[/.\t]\x01)*|2147483647`)

// linePattern returns a regular expression that matches t's command for any input. In the text to
// match, each word must be preceded by wordBreak.
func linePattern(t *taskTemplate) *regexp.Regexp {
	const value = wildcard + "/" + wildcard + "." + wildcard
	in := &replacement.Input{Text: value, Seq: 2147483647}
	for range t.width {
		in.Values = append(in.Values, value)
		in.Columns = append(in.Columns, []string{value})
	}

	line := t.line(in)
	if t.name != "" { // the arguments of functions are JSON, with or without quotes
		line = strings.NewReplacer(`"\u0001`, wildcard, `\u0001"`, wildcard, `\u0001`, wildcard).Replace(line)
	}

	var parts []string
	for _, w := range shellwords.Split(line) {
		w = filledIn.ReplaceAllString(w, wildcard)
		literal := regexp.QuoteMeta(string([]rune(w))) // regexp reads each byte that is not UTF-8 as U+FFFD

		switch {
		case w == wildcard: // the last task of -N has fewer values
			parts = append(parts, `(?:\x00[^\x00]*)?`)
		case strings.ContainsAny(w, scriptSeparators): // "a; exit 1" in "echo a; exit 1" is more likely a script than an input
			parts = append(parts, `\x00`+strings.ReplaceAll(literal, wildcard, `[^\x00`+scriptSeparators+`]*`))
		default:
			parts = append(parts, `\x00`+strings.ReplaceAll(literal, wildcard, `[^\x00]*`))
		}
	}

	// Runs of optional words are one part, so that the size of the pattern does not grow with -N.
	var pattern strings.Builder
	for i, part := range parts {
		repeats := i > 0 && part == parts[i-1] && strings.HasSuffix(part, ")?") && t.grouped
		switch {
		case !repeats:
			pattern.WriteString(part)
		case i+1 == len(parts) || parts[i+1] != part:
			pattern.WriteString(`(?:\x00[^\x00]*)*`)
		}
	}

	re, err := regexp.Compile("^" + pattern.String() + "$")
	if err != nil { // it is too large
		return regexp.MustCompile("")
	}
	return re
}

// add records a joblog row, if it is foreign. A number refers to the same input throughout a
// joblog, so a later row only updates the result.
func (f *foreignLines) add(seq int, ok bool, words []string) {
	if i, known := f.byNum[seq]; known {
		f.lines[i].done = ok
		return
	}
	if f.present.MatchString(wordBreak + strings.Join(words, wordBreak)) {
		return
	}

	f.byNum[seq] = len(f.lines)
	f.lines = append(f.lines, foreignLine{text: strings.Join(words, " "), done: ok})
}

// find returns the foreign line with the number of an input, or nil. same reports whether it belongs to this input.
func (f *foreignLines) find(in *replacement.Input) (line *foreignLine, same bool) {
	i, known := f.byNum[in.Seq]
	if !known {
		return nil, false
	}
	line = &f.lines[i]

	forms, complete := shownForms(line.text, in)
	if len(forms) == 0 {
		return line, false
	}

	fixed := fixedParts(line.text, slices.Concat(forms, []string{strconv.Itoa(in.Seq)}))
	peers := f.peers(i)
	alike := 0
	for _, peer := range peers {
		if hasParts(peer, fixed) {
			alike++
		}
	}

	if complete { // one is enough: the other rows may be from yet another command
		return line, alike > 0 || len(peers) == 0
	}
	if f.grouped { // a value that is missing from the row may be a new input
		return line, false
	}

	// The old command used only part of the input. That part counts as evidence only if it doesn't
	// appear in every row.
	varies := slices.ContainsFunc(peers, func(peer string) bool {
		return slices.ContainsFunc(forms, func(form string) bool { return !containsToken(peer, form) })
	})
	return line, varies && alike == len(peers)
}

// peers returns a few other rows to compare row i with: the first, the last, and its neighbours,
// which are usually from the same run.
func (f *foreignLines) peers(i int) []string {
	var peers []string
	for _, k := range []int{0, i - 1, i + 1, len(f.lines) - 1} {
		if k >= 0 && k < len(f.lines) && f.lines[k].text != f.lines[i].text {
			peers = append(peers, f.lines[k].text)
		}
	}
	return peers
}

// shownForms returns the values of an input that a line contains, unchanged or as {.}, {/} and so on. complete reports
// whether it contains all values unchanged.
func shownForms(line string, in *replacement.Input) (forms []string, complete bool) {
	complete = true
	for _, value := range allValues(in) {
		if value == "" {
			continue
		}

		complete = complete && containsToken(line, value)
		for _, m := range replacement.Modifiers {
			form := m.Of(value)
			if form != "" && form != "." && containsToken(line, form) {
				forms = append(forms, form)
			}
		}
	}
	return forms, complete
}

// containsToken reports whether line contains text, other than inside a longer word or number.
func containsToken(line, text string) bool { return containsApart(line, text, sameToken) }

// containsApart reports whether line contains text at a place where it is not joined to the adjacent characters.
func containsApart(line, text string, joined func(a, b rune) bool) bool {
	first, _ := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)

	for from := 0; ; {
		i := strings.Index(line[from:], text)
		if i < 0 {
			return false
		}

		start := from + i
		before, _ := utf8.DecodeLastRuneInString(line[:start])
		after, _ := utf8.DecodeRuneInString(line[start+len(text):])
		if !joined(before, first) && !joined(last, after) {
			return true
		}
		from = start + 1
	}
}

// sameToken reports whether two adjacent characters belong to one word or one number.
func sameToken(a, b rune) bool {
	return unicode.IsLetter(a) && unicode.IsLetter(b) || unicode.IsDigit(a) && unicode.IsDigit(b)
}

var adjacentWildcards = text.MustCompile(`\x01(?:[ \t]?\x01)+`)

// fixedParts splits line at each occurrence of one of the forms, and returns the text around them.
func fixedParts(line string, forms []string) []string {
	slices.SortFunc(forms, func(a, b string) int { return len(b) - len(a) }) // a.txt before a

	var pairs []string
	for _, form := range forms {
		pairs = append(pairs, form, wildcard)
	}

	line = strings.NewReplacer(pairs...).Replace(line)
	return strings.Split(adjacentWildcards.ReplaceAllString(line, wildcard), wildcard)
}

// hasParts reports whether line consists of parts in order, with any text between them. There must
// be at least two parts.
func hasParts(line string, parts []string) bool {
	line, found := strings.CutPrefix(line, parts[0])
	if !found {
		return false
	}

	last := len(parts) - 1
	for _, part := range parts[1:last] {
		_, line, found = strings.Cut(line, part)
		if !found {
			return false
		}
	}
	return strings.HasSuffix(line, parts[last])
}

// describe returns the message for a row that doesn't match the input with the same number.
func (l *foreignLine) describe(seq int) string {
	return fmt.Sprintf("task %d was logged with a different command or input, %q; note: inputs that aren't in the log will run", seq, phrase.Shorten(l.text, 80))
}
