package hostlist

import (
	"fmt"
	"slices"
	"strings"
	"unicode"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/text"
)

const maxFileBytes = 1 << 20

// mayBeList reports whether word looks like a list of names: it is @FILE, or contains white space.
// It is still a single name if a member has exactly that name.
func mayBeList(word string) bool {
	return strings.HasPrefix(word, "@") || strings.ContainsFunc(word, unicode.IsSpace)
}

// expand splits the words of a flag into names and patterns, and reads the files among them.
func expand(flag string, words []string, members []api.Member) (names []string, err error) {
	isMember := map[string]bool{}
	for _, m := range members {
		isMember[m.Name] = true
	}

	for _, word := range split(words, isMember) {
		path, isFile := strings.CutPrefix(word, "@")
		if !isFile || isMember[word] {
			names = append(names, word)
			continue
		}

		content, err := text.ReadFile(path, maxFileBytes)
		if err != nil {
			return nil, fmt.Errorf("%s %s: %w", flag, phrase.Shorten(word, 80), err)
		}
		names = append(names, splitLines(string(content), isMember)...)
	}
	return names, nil
}

func split(words []string, isMember map[string]bool) (parts []string) {
	for _, word := range words {
		isPath := strings.HasPrefix(word, "@") && !strings.Contains(word, "\n") // a file name may contain spaces
		if isMember[word] || isPath || !mayBeList(word) {
			parts = append(parts, word)
		} else {
			parts = append(parts, splitLines(word, isMember)...)
		}
	}
	return parts
}

// splitLines returns the names in a text, without its comments.
func splitLines(content string, isMember map[string]bool) (names []string) {
	for _, line := range strings.FieldsFunc(content, func(r rune) bool { return r == '\n' || r == '\r' }) {
		if line = strings.TrimSpace(line); !isMember[line] {
			line, _, _ = strings.Cut(line, "#")
		}

		for _, part := range tasks.SplitNames(line) {
			if part = strings.TrimSpace(part); isMember[part] {
				names = append(names, part)
			} else {
				names = slices.AppendSeq(names, strings.FieldsSeq(strings.ReplaceAll(part, ", ", ","))) // as in web[1, 3]
			}
		}
	}
	return names
}
