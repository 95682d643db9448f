package shell

import (
	"slices"
	"strings"

	"mvdan.cc/sh/v3/syntax"

	"github.com/scagent/scagent/tasks/syntax/text"
)

var (
	// echoEscape matches a sequence that the echo of dash replaces, and that of bash prints as it is.
	echoEscape = text.MustCompile(`\\[abcefnrtv0-7\\]`)

	escapedOutsideQuotes = text.MustCompile(`(?s)\\(.)`)
	escapedInQuotes      = text.MustCompile("\\\\([$`\"\\\\\n])")
)

// EchoDiffersInBash reports whether echo would print something different in bash than in dash,
// because line passes it an escape sequence such as \t, either directly or through a variable that
// the line sets.
func EchoDiffersInBash(line string) bool {
	s := parse(line)
	hasEscape := func(w *syntax.Word) bool {
		return w != nil && echoEscape.MatchString(expanded(w.Parts, escapedOutsideQuotes))
	}

	setsEscape := s.has(func(n syntax.Node) bool {
		switch n := n.(type) {
		case *syntax.Assign:
			return hasEscape(n.Value)
		case *syntax.WordIter:
			return slices.ContainsFunc(n.Items, hasEscape)
		}
		return false
	})

	return s.has(func(n syntax.Node) bool {
		call, isCall := n.(*syntax.CallExpr)
		if !isCall {
			return false
		}

		name, args := literalCall(call)
		hasExpansion := strings.Contains(strings.Join(args, ""), "$")
		return name == "echo" && (slices.ContainsFunc(call.Args, hasEscape) || setsEscape && hasExpansion)
	})
}

// expanded returns a word with its quotes removed, along with the backslashes that the shell would
// remove. escaped matches these backslashes in the word's literal parts.
func expanded(parts []syntax.WordPart, escaped text.Regexp) string {
	var word strings.Builder
	for i, part := range parts {
		switch part := part.(type) {
		case *syntax.Lit:
			word.WriteString(escaped.ReplaceAllString(part.Value, "$1"))
		case *syntax.DblQuoted:
			word.WriteString(expanded(part.Parts, escapedInQuotes))
		default:
			word.WriteString(unquoted(parts[i : i+1]))
		}
	}
	return word.String()
}
