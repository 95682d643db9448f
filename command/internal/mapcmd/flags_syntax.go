package mapcmd

import (
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/tasks/syntax/replacement"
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
