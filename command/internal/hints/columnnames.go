package hints

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/render"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// maxColumnListBytes limits the list of columns in a warning.
const maxColumnListBytes = 2000

var (
	// plainName matches words joined by a space, dot or dash. It doesn't match the contents of
	// {a,b}, {a..z} or {n++}.
	plainName = text.MustCompile(`^[\pL\pM\pN_]+(?:[ .-][\pL\pM\pN_]+)*$`)

	// awkAction matches the statements of awk that can look like a name.
	awkAction = text.MustCompile(`^\s*(?:print|printf|next|nextfile|exit|getline|break|continue|return|delete)(?:\s|$)`)
)

// WarnOfUnknownColumns warns about each {name} in texts that isn't one of the table's columns. It
// ignores braces that contain code, as in awk '{print}'.
func WarnOfUnknownColumns(parser *replacement.Parser, texts []string, warn func(string)) {
	if len(parser.Names) == 0 {
		return
	}
	columns := phrase.Shorten(strings.Join(lists.Map(parser.Names, strconv.Quote), ", "), maxColumnListBytes)

	warned := map[string]bool{}
	for _, text := range texts {
		for _, name := range parser.UnknownNames(text) {
			advice := columnAdvice(name, parser.Names)
			isName := advice != "" || plainName.MatchString(name)
			if !isName || awkAction.MatchString(name) || warned[name] {
				continue
			}

			warned[name] = true
			word := parser.Left + name + parser.Right
			warn(fmt.Sprintf("%s isn't a column, so it's left unchanged (columns: %s)%s", word, columns, render.Prefixed("; hint: ", advice)))
		}
	}
}

// columnAdvice returns the remedy for a name that resembles one of the columns, or "".
func columnAdvice(name string, columns []string) string {
	isSimilar := func(parts []string) bool { return similarName(name, parts) != "" }
	if column, separator := FindUnsplit(columns, isSimilar); column != "" {
		return fmt.Sprintf("to split the column %q, use %s", phrase.Shorten(column, 80), ColsepFlag(separator))
	}

	if column := similarName(name, columns); column != "" {
		return fmt.Sprintf("did you mean the column %q?", column)
	}
	return ""
}

// similarName returns the candidate of which name is probably a misspelling, or "".
func similarName(name string, candidates []string) string {
	name = FoldName(name)
	folded := lists.Map(candidates, FoldName)

	if !slices.Contains(folded, name) {
		name = text.Nearest(name, folded)
	}
	if name == "" {
		return ""
	}
	return candidates[slices.Index(folded, name)]
}

// FoldName normalizes a column name, so that spellings such as "Sample ID" and sample_id compare
// equal.
func FoldName(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" \u00a0\n_-\"", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}
