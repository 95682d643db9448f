package replacement

import (
	"cmp"
	"math"
	"net/url"
	"slices"
	"strconv"
	"strings"
)

// Syntax says how replacement strings are recognized in the words of a job. It is stored with the
// job, so that a retry parses them in the same way. The zero value uses braces and has no numbered
// values.
type Syntax struct {
	Whole   string   // the argument of -I; empty means {}
	Width   int      // the number of numbered values, such as {1} and {2}
	PerTask int      // the argument of -N
	Names   []string // the names of the values, which are stored with the tasks

	// In lists the arguments of -in that contain replacement strings.
	In []string

	// FileWords lists the words that expand to one file name for each value of a task, such as
	// {}.txt with -N 2.
	FileWords []string

	// PlainBraces is set if the job's command contains a word such as {} that is literal text
	// because Whole is set.
	PlainBraces bool
}

// String returns the text for tasks.Options.Syntax, such as "n=2&whole=%40&width=2". It is never empty.
func (s Syntax) String() string {
	v := url.Values{"width": {strconv.Itoa(s.Width)}, "in": s.In, "file": s.FileWords}
	if s.Whole != "" {
		v.Set("whole", s.Whole)
	}
	if s.PerTask > 0 {
		v.Set("n", strconv.Itoa(s.PerTask))
	}
	if s.PlainBraces {
		v.Set("braces", "plain")
	}
	return v.Encode()
}

// UnknownSyntax returns the syntax to assume for a job that didn't store one. Every number in
// braces stands for a value.
func UnknownSyntax() Syntax { return Syntax{Width: math.MaxInt} }

// ParseSyntax parses the result of Syntax.String. It ignores the parts that it does not understand.
func ParseSyntax(text string) Syntax {
	v, _ := url.ParseQuery(text)

	s := UnknownSyntax()
	if width, err := strconv.Atoi(v.Get("width")); err == nil {
		s.Width = width
	}
	s.Whole = v.Get("whole")
	s.PerTask, _ = strconv.Atoi(v.Get("n"))
	s.In = v["in"]
	s.FileWords = v["file"]
	s.PlainBraces = v.Get("braces") == "plain"
	return s
}

// Parser returns the parser for the replacement strings.
func (s Syntax) Parser() *Parser {
	p := &Parser{Whole: s.Whole, Width: s.Width, Names: s.Names}
	p.Left, p.Right = bracketsOf(cmp.Or(s.Whole, "{}"))
	return p
}

// bracketsOf splits a pair of brackets, such as [[]], into its opening and closing halves. For any
// other text both are empty.
func bracketsOf(whole string) (left, right string) {
	left, right = whole[:len(whole)/2], whole[len(whole)/2:]
	if left == "" || strings.Trim(left, "([{<") != "" || strings.Trim(right, ")]}>") != "" {
		return "", ""
	}
	return left, right
}

// OccursIn reports whether one of the texts has a replacement string.
func (s Syntax) OccursIn(texts ...string) bool {
	return slices.ContainsFunc(texts, func(text string) bool { return s.Parser().Parse(text).HasReplacement() })
}

// HidesBraces reports whether the texts have a word such as {} that is plain text only because of Whole.
func (s Syntax) HidesBraces(texts ...string) bool {
	for _, text := range texts {
		for _, part := range s.Parser().Parse(text) {
			if s.withBraces().OccursIn(part.Text) {
				return true
			}
		}
	}
	return false
}

func (s Syntax) withBraces() Syntax {
	s.Whole = ""
	return s
}

// ForRetry returns the syntax with which to parse texts, a new command or path that a retry gives
// to the task for in. It is the job's syntax, except that {} and {1} work in every retry. So after
// -I @, both "echo @" and "scp {} me@host:" get the input once. Braces remain literal text only if
// texts also use Whole and braces were literal in the job, as in "find @ -exec cat {} +".
func (s Syntax) ForRetry(in *Input, texts ...string) Syntax {
	if s.Whole != "" && s.OccursIn(texts...) && (s.PlainBraces || !s.HidesBraces(texts...)) {
		return s
	}

	s.Width = max(s.Width, len(AllValues(in)))
	return s.withBraces()
}

// Argument parses one argument of a program. If text is in FileWords, the result expands to one
// argument per file. It remains a single argument if isFile accepts the name made from all values
// together, such as "a b.txt".
func (s Syntax) Argument(text string, isFile func(name string) bool) Word {
	w := s.Parser().Parse(text)
	if !slices.Contains(s.FileWords, text) {
		return w
	}

	files := func(in *Input) (names []string) {
		if joined := w.Fill(in, AsIs); isFile(joined) {
			return []string{joined}
		}

		for _, single := range w.Split(in) {
			names = append(names, w.Fill(single, AsIs))
		}
		return names
	}
	return Word{{Of: files}}
}
