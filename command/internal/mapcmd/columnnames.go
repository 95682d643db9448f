package mapcmd

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// usualSeparators are the characters that separate the columns of most tables.
const usualSeparators = ",;|\t"

// warnOfUnknownColumns prints a warning for each word in braces that is plain text, but resembles the name of a column.
// Other words in braces are common in commands, as in awk '{print}'.
func (o *mapOptions) warnOfUnknownColumns(note func(string)) {
	if !o.header {
		return
	}

	texts := slices.Concat(o.Operands, []string{o.Shell}, o.Target.On)
	for _, flag := range o.raw {
		texts = append(texts, flag.value)
	}

	o.table.otherNames = WarnOfMistypedColumns(o.parser(), texts, note)
}

// WarnOfMistypedColumns prints a warning for each word in braces that resembles one of the parser's names. It returns
// the words that resemble no name.
func WarnOfMistypedColumns(parser *replacement.Parser, texts []string, note func(string)) (others []string) {
	warned := map[string]bool{}
	for _, text := range texts {
		for _, name := range parser.UnknownNames(text) {
			advice := columnAdvice(name, parser.Names)
			if advice == "" {
				others = append(others, name)
				continue
			}
			if warned[name] {
				continue
			}

			warned[name] = true
			note(fmt.Sprintf("%s%s%s is not a column and stays as plain text; %s", parser.Left, name, parser.Right, advice))
		}
	}
	return others
}

// maxTitleRows is how many inputs are searched for a header that is not the first line.
const maxTitleRows = 10

// warnOfLateHeader prints a warning if a cell of an input is a word that the command has in braces. A title above the
// header causes that.
func (t *inputTable) warnOfLateHeader(in *replacement.Input) {
	if in.Seq > maxTitleRows {
		return
	}

	i := slices.IndexFunc(t.otherNames, func(name string) bool { return slices.Contains(in.Values, name) })
	if i < 0 {
		return
	}

	t.note(fmt.Sprintf("%q is not a column, but a cell of input %d; -header needs the names in the first line, so remove the lines above them",
		t.otherNames[i], in.Seq))
	t.otherNames = nil
}

// columnAdvice returns the remedy for a name that resembles one of the columns, or "".
func columnAdvice(name string, columns []string) string {
	// With the wrong separator, the whole header is the name of one column.
	for _, column := range columns {
		for _, separator := range strings.Split(usualSeparators, "") {
			parts := strings.Split(column, separator)
			if len(parts) > 1 && similarName(name, parts) != "" {
				pattern := strings.ReplaceAll(regexp.QuoteMeta(separator), "\t", `\t`)
				return fmt.Sprintf("the header has the column %q, which -colsep '%s' would split", tasks.Shorten(column, 80), pattern)
			}
		}
	}

	if column := similarName(name, columns); column != "" {
		return fmt.Sprintf("did you mean the column %q?", column)
	}
	return ""
}

// similarName returns the candidate of which name is probably a misspelling, or "".
func similarName(name string, candidates []string) string {
	name = foldName(name)
	folded := lists.Map(candidates, foldName)

	if !slices.Contains(folded, name) {
		name = text.Nearest(name, folded)
	}
	if name == "" {
		return ""
	}
	return candidates[slices.Index(folded, name)]
}

// foldName removes the differences between spellings such as "Sample ID" and sample_id.
func foldName(name string) string {
	return strings.Map(func(r rune) rune {
		if strings.ContainsRune(" \u00a0\n_-\"", r) {
			return -1
		}
		return r
	}, strings.ToLower(name))
}
