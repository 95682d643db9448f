package hints

import (
	"path"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/scagent/scagent/agent/files/omit"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
)

// maxSpelledPaths is the most paths that are listed individually instead of as a pattern.
const maxSpelledPaths = 3

// AsShellWords quotes words for a suggested shell command. It replaces a long run of paths with a
// glob, if there is one that matches exactly those paths.
func AsShellWords(words []string) []string {
	sameKind := func(a, b string) bool { return path.Ext(a) == path.Ext(b) }
	sameTop := func(a, b string) bool { return topOf(a) == topOf(b) }
	sameDir := func(a, b string) bool { return path.Dir(a) == path.Dir(b) }

	return asPatterns(words, sameKind, sameTop, sameDir)
}

func topOf(name string) string {
	top, _, _ := strings.Cut(name, "/")
	return top
}

// asPatterns tries to replace all words with a single glob. If there is none, it splits them into
// runs for which the first rule holds, and tries each run with the remaining rules.
func asPatterns(words []string, rules ...func(a, b string) bool) (shown []string) {
	if pattern, found := shellPatternOf(words); found {
		return []string{pattern}
	}
	if len(rules) == 0 {
		return lists.Map(words, tasks.QuoteWord)
	}

	for len(words) > 0 {
		n := 1
		for n < len(words) && rules[0](words[0], words[n]) {
			n++
		}

		shown = append(shown, asPatterns(words[:n], rules[1:]...)...)
		words = words[n:]
	}
	return shown
}

// shellPatternOf returns a quoted pattern that matches exactly the paths, in their order.
func shellPatternOf(paths []string) (pattern string, found bool) {
	if len(paths) <= maxSpelledPaths || !hasOrderOfShell(paths) {
		return "", false
	}

	split := lists.Map(paths, func(p string) []string { return strings.Split(p, "/") })
	if slices.ContainsFunc(split, func(elements []string) bool { return len(elements) != len(split[0]) }) {
		return "", false
	}

	var forShell, forGlob []string
	for i := range split[0] {
		fixed := fixedParts(lists.Map(split, func(elements []string) string { return elements[i] }))
		forShell = append(forShell, strings.Join(lists.Map(fixed, quoteUnlessEmpty), "*"))
		forGlob = append(forGlob, strings.Join(lists.Map(fixed, omit.PatternQuoter.Replace), "*"))
	}

	matches := expand(forGlob)
	cleaned := lists.Map(paths, path.Clean)
	slices.Sort(matches)
	slices.Sort(cleaned)
	return strings.Join(forShell, "/"), slices.Equal(matches, cleaned)
}

// hasOrderOfShell reports whether paths are in an order that a shell's glob could produce: sorted
// bytewise or, as in most locales, ignoring case and punctuation.
func hasOrderOfShell(paths []string) bool {
	collated := func(r rune) rune {
		if unicode.IsLetter(r) || unicode.IsDigit(r) {
			return unicode.ToLower(r)
		}
		return -1
	}

	return slices.IsSorted(paths) ||
		slices.IsSorted(lists.Map(paths, strings.ToLower)) ||
		slices.IsSorted(lists.Map(paths, func(p string) string { return strings.Map(collated, p) }))
}

// fixedParts returns the literal parts of a glob for names. If all names are equal, that is just
// the name. Otherwise it is the text before and after a *, such as "" and ".txt".
func fixedParts(names []string) []string {
	first := names[0]
	if !slices.ContainsFunc(names, func(name string) bool { return name != first }) {
		return []string{first}
	}

	suffix := path.Ext(first)
	if slices.ContainsFunc(names, func(name string) bool { return path.Ext(name) != suffix }) {
		suffix = ""
	}
	return []string{"", suffix}
}

func quoteUnlessEmpty(text string) string {
	if text == "" {
		return ""
	}
	return tasks.QuoteWord(text)
}

// expand returns the cleaned paths that a glob matches, given its path elements. As in a shell, a
// leading * doesn't match hidden files.
func expand(elements []string) []string {
	pattern := path.Clean(strings.Join(elements, "/"))
	matches, _ := filepath.Glob(filepath.FromSlash(pattern)) // the pattern is valid
	cleanElements := strings.Split(pattern, "/")

	isHidden := func(match string) bool {
		for i, name := range strings.Split(match, "/") {
			if strings.HasPrefix(name, ".") && strings.HasPrefix(cleanElements[i], "*") {
				return true
			}
		}
		return false
	}
	return slices.DeleteFunc(lists.Map(matches, filepath.ToSlash), isHidden)
}
