package mapcmd

import (
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks/syntax/phrase"
	"github.com/scagent/scagent/tasks/syntax/replacement"
	"github.com/scagent/scagent/tasks/syntax/text"
)

// syntax returns the rules for the replacement strings of these options.
func (o *mapOptions) syntax() replacement.Syntax {
	s := replacement.Syntax{Whole: o.standIn, Width: o.width(), PerTask: o.perTask, FileWords: o.fileWords}
	if o.table != nil {
		s.Names = o.table.names
	}
	return s
}

// syntaxText returns the rules for replacement strings as text, which is stored with the job for a
// later retry.
func (o *mapOptions) syntaxText() string {
	s := o.syntax()
	s.In = lists.Map(o.each.files, func(f jobflags.InputPath) string { return f.Flag })
	s.PlainBraces = s.Whole != "" && s.HidesBraces(o.commandTexts()...)
	return s.String()
}

func (o *mapOptions) parser() *replacement.Parser { return o.syntax().Parser() }

// parseWord parses a text that may contain replacement strings. With -colsep or -header, call it
// only after openSources, which reads the columns.
func (o *mapOptions) parseWord(s string) replacement.Word { return o.parser().Parse(s) }

// parallelOnly matches the placeholders of GNU parallel that map lacks: {-1} with any modifier, and
// {= PERL =} with or without a number. It skips those that continue other syntax, as in ${-1}, git's
// @{-1}, vim's \{-1} and TeX's x^{-1}.
var parallelOnly = text.MustCompile(`(?s)(?:^|[^$@\\^])(\{-[1-9]\d*(?:\.|/|//|/\.)?\}|\{(?:-?\d+)?=.+?=\})`)

// checkPlaceholders rejects a placeholder of GNU parallel that every task would get as plain text.
// With -I, the user has said what the placeholders are.
func (o *mapOptions) checkPlaceholders() error {
	if o.standIn != "" {
		return nil
	}

	for _, word := range o.replacedTexts() {
		for _, part := range o.parseWord(word) {
			found := parallelOnly.FindStringSubmatch(part.Text)
			if found == nil {
				continue
			}

			remedy := "count from the left, as in {2}"
			if strings.HasSuffix(found[1], "=}") {
				remedy = "use {.}, {/} or {//}, or change the input in -shell"
			}
			return fmt.Errorf("map doesn't support GNU parallel's %q; hint: %s; hint: if it's plain text, add -I {}", phrase.Shorten(found[1], 80), remedy)
		}
	}
	return nil
}

// findFileWords collects in o.fileWords the -in values that expand to one file per input with -N,
// such as {}.txt. It skips a value that also occurs inside a longer argument, because that argument
// may be a script.
func (o *mapOptions) findFileWords(raw []rawFlag) {
	if o.perTask < 2 {
		return
	}

	for _, r := range raw {
		embeds := func(operand string) bool { return operand != r.value && strings.Contains(operand, r.value) }
		if r.name != "in" || slices.ContainsFunc(o.Operands, embeds) {
			continue
		}

		if jobflags.SplitPath(r.value, o.parseWord(r.value)).IsFileWord() {
			o.fileWords = append(o.fileWords, r.value)
		}
	}
}
