package tasks

import (
	"fmt"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxLineBytes is the maximum length of one-line texts, such as Options.Name and the results of
// Line and Task.Line.
const MaxLineBytes = 200

// Line describes t in one line, for display. That is its command as it would be typed in a shell,
// after the repository's name for a Git task. For a function, it is the name, or the source code if
// the kind is JS. It contains neither environment variables nor input data.
func (t *Task) Line() string { return t.line(QuoteWord) }

// TypedLine is for scagent's own use. It is like Line, but for a command template of `scagent map`,
// and leaves placeholders such as {} unquoted. For a function, it appends the arguments.
func (t *Task) TypedLine() string {
	line := t.line(quoteTyped)
	if !t.Kind.ReturnsValue() {
		return line
	}

	words := make([]string, len(t.Args))
	for i, a := range t.Args {
		words[i] = string(a)
	}
	return Line(line + " " + joinWords(words, quoteTyped))
}

// replacementString matches the placeholders of `scagent map` that need no quotes in a shell, such
// as {}, {/.} and {name}.
var replacementString = text.MustCompile(`\{[\w/#%]*\.?\}`)

// quoteTyped quotes s as QuoteWord does, unless its only special characters are in placeholders
// such as {}.
func quoteTyped(s string) string {
	if plain := replacementString.ReplaceAllString(s, "x"); QuoteWord(plain) == plain {
		return s
	}
	return QuoteWord(s)
}

func (t *Task) line(quote func(string) string) string {
	switch t.Kind {
	case Command:
		return t.commandLine(quote)
	case Git:
		return Line(QuoteWord(repository(t.URL)) + ": " + t.commandLine(quote))
	case JS:
		return Line(t.Source)
	case Python, Node:
		return Line(t.calleeName())
	case File:
		words := []string{t.Name}
		for _, a := range t.Args {
			word, _ := Word(a) // Validate has checked it
			words = append(words, word)
		}
		return joinWords(words, quote)
	}
	return Line(t.Name)
}

func (t *Task) commandLine(quote func(string) string) string {
	if t.Shell != "" {
		return Line(t.Shell)
	}
	if len(t.Argv) == 0 && t.Image != nil {
		return Line(t.Image.Name)
	}
	return joinWords(t.Argv, quote)
}

// repository returns the "owner/name" part of a repository's URL. It drops the rest, which may
// contain a password.
func repository(url string) string {
	url, _, _ = strings.Cut(url, "?")
	url = strings.TrimSuffix(strings.TrimRight(url, "/"), ".git")
	if _, rest, ok := strings.Cut(url, "://"); ok {
		_, rest, hasPath := strings.Cut(rest, "/")
		if !hasPath {
			return "repository"
		}
		url = rest
	} else if _, rest, ok := strings.Cut(url, ":"); ok { // host:path
		url = rest
	}

	owner, name := path.Split(url)
	return path.Join(path.Base(owner), name)
}

// joinWords quotes and joins words as they would be typed in a shell, and shortens the result to
// MaxLineBytes.
func joinWords(words []string, quote func(string) string) string {
	var b strings.Builder
	for _, w := range words {
		if b.Len() > MaxLineBytes {
			break
		}

		w = w[:min(len(w), MaxLineBytes+1)]
		quoted := quote(w)
		if b.Len() == 0 && quoted == w && strings.Contains(w, "=") { // unquoted, a shell would read it as a variable assignment
			quoted = "'" + w + "'"
		}
		b.WriteString(quoted)
		b.WriteByte(' ')
	}
	return Line(b.String())
}

// QuoteWord quotes s, if necessary, so that sh reads it as one literal word.
func QuoteWord(s string) string {
	special := func(r rune) bool {
		alphanumeric := 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9'
		return !alphanumeric && !strings.ContainsRune("_@%+=:,./-", r)
	}

	if s != "" && !strings.ContainsFunc(s, special) {
		return s
	}
	return "'" + strings.ReplaceAll(s, "'", `'\''`) + "'"
}

// Line is a helper for scagent's own messages. It returns s as one line of UTF-8, shortened with an
// ellipsis to at most MaxLineBytes. Each run of spaces and unprintable characters becomes a single
// space.
func Line(s string) string {
	plain := len(s) <= MaxLineBytes
	for i := 0; plain && i < len(s); i++ {
		visible := s[i] > ' ' && s[i] < 0x7f
		singleSpace := s[i] == ' ' && i > 0 && s[i-1] != ' '
		plain = visible || singleSpace
	}
	if plain { // the usual case
		return strings.TrimSuffix(s, " ")
	}

	blank := func(r rune) bool { return r == ' ' || r == utf8.RuneError || !unicode.IsPrint(r) }
	s = strings.TrimRightFunc(s, blank)
	begin := s[:min(len(s), 4*MaxLineBytes)] // s may be a whole script
	line := strings.Join(strings.FieldsFunc(begin, blank), " ")

	if len(line) <= MaxLineBytes && len(begin) == len(s) {
		return line
	}
	const more = "…"
	return strings.TrimSuffix(Cut(line, MaxLineBytes-len(more)), " ") + more
}

// OneLine is a helper for scagent's own messages. It returns s as one line without control
// characters. If s is longer than most bytes, an ellipsis replaces the rest.
func OneLine(s string, most int) string {
	if len(s) > most {
		s = Cut(s, most) + "…"
	}
	return Clean(strings.TrimSpace(s))
}

// Clean is a helper for scagent's own messages. It returns s as one line of valid UTF-8, with a
// space in place of each control character, so that it is safe to print on a terminal.
func Clean(s string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == '\u2028' || r == '\u2029' {
			return ' '
		}
		return r
	}, strings.ToValidUTF8(s, "\uFFFD"))
}

// Shorten is a helper for scagent's own messages. It returns the first n characters of s, followed
// by an ellipsis if s is longer.
func Shorten(s string, n int) string {
	if first := fmt.Sprintf("%.*s", n, s); first != s {
		return first + "…"
	}
	return s
}

// Plural is a helper for scagent's own messages. It returns one if n is 1, and many otherwise.
func Plural(n int, one, many string) string {
	if n == 1 {
		return one
	}
	return many
}

// Cut is a helper for scagent's own messages. It shortens s to at most the given number of bytes,
// without splitting a UTF-8 character.
func Cut(s string, most int) string {
	if len(s) <= most {
		return s
	}

	end := most
	for end > max(0, most-utf8.UTFMax) && !utf8.RuneStart(s[end]) {
		end--
	}
	return s[:end]
}
