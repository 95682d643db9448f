package tasks

import (
	"path"
	"strings"

	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// MaxLineBytes is the maximum length of one-line texts, such as Options.Name and the result of
// Task.Line: 200 bytes.
const MaxLineBytes = phrase.MaxLineBytes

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
	return phrase.Line(line + " " + joinWords(words, quoteTyped))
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
		return phrase.Line(QuoteWord(repository(t.URL)) + ": " + t.commandLine(quote))
	case JS:
		return phrase.Line(t.Source)
	case Python, Node:
		return phrase.Line(t.calleeName())
	case File:
		words := []string{t.Name}
		for _, a := range t.Args {
			word, _ := Word(a) // Validate has checked it
			words = append(words, word)
		}
		return joinWords(words, quote)
	}
	return phrase.Line(t.Name)
}

func (t *Task) commandLine(quote func(string) string) string {
	if t.Shell != "" {
		return phrase.Line(t.Shell)
	}
	if len(t.Argv) == 0 && t.Image != nil {
		return phrase.Line(t.Image.Name)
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
	return phrase.Line(b.String())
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
