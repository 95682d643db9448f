package shellwords

import (
	"strings"

	"github.com/scagent/scagent/tasks/syntax/text"
)

// These patterns are lenient: text that a shell would reject, such as an unmatched quote, becomes
// part of a word.
var (
	shellWord  = text.MustCompile(`(?s)(?:[^ \t\n'"\\]+|\\.|'[^']*'|"(?:[^"\\]|\\.)*"|['"\\])+`)
	quotedPart = text.MustCompile(`(?s)\\.|'[^']*'|"(?:[^"\\]|\\.)*"`)
	escapedIn  = text.MustCompile("(?s)\\\\([$`\"\\\\\n])") // the escapes inside double quotes
)

// Split splits a line as a shell does, without expansions.
func Split(line string) []string {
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
