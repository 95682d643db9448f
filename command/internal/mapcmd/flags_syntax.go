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

// syntaxText returns what the job stores for a retry.
func (o *mapOptions) syntaxText() string {
	s := o.syntax()
	s.In = lists.Map(o.each.files, func(f jobflags.InputPath) string { return f.Flag })
	s.PlainBraces = s.Whole != "" && s.HidesBraces(o.commandTexts()...)
	return s.String()
}

func (o *mapOptions) parser() *replacement.Parser { return o.syntax().Parser() }

// parseWord parses a text with the replacement strings of these options. With -colsep and -header they
// are known after open.
func (o *mapOptions) parseWord(s string) replacement.Word { return o.parser().Parse(s) }

// findFileWords adds the values of -in that are replacement.Syntax.FileWords. A word within a longer argument is none,
// because that argument may be a script.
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
