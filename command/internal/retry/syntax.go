package retry

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

func inputOf(input *api.RetryInput) *replacement.Input {
	return replacement.InputOf(rawtext.UnescapeAll(input.Values), input.Seq)
}

// syntaxFor returns the rules for the replacement strings in texts, which are a command or a path
// for the given input's task.
func (r *retrier) syntaxFor(input *api.RetryInput, texts ...string) replacement.Syntax {
	syntax := r.syntax
	syntax.Names = input.Names
	return syntax.ForRetry(inputOf(input), texts...)
}

// pathOf parses an -in value for the given input's task.
func (r *retrier) pathOf(flag string, input *api.RetryInput) jobflags.InputPath {
	f := jobflags.SplitPath(flag, r.syntaxFor(input, flag).Parser().Parse(flag))
	f.Grouped = r.syntax.PerTask > 1
	f.MayBeJoined = f.Grouped && !f.From.IsReplacement()
	return f
}

// extendedSyntax returns the job's rules for replacement strings as text, with this retry's
// per-input -in values added. It returns "" if there is nothing to add.
func (r *retrier) extendedSyntax(preview *api.RetryPreview) (text string) {
	syntax := r.syntax
	for _, flag := range r.perInput {
		if preview.Syntax == "" || slices.Contains(syntax.In, flag) {
			continue
		}

		syntax.In = append(syntax.In, flag)
		if f := r.pathOf(flag, &preview.Inputs[0]); f.Grouped && f.IsFileWord() {
			syntax.FileWords = append(syntax.FileWords, flag)
		}
		text = syntax.String()
	}
	return text
}

// mayNameInput reports whether the new command or -in may have a replacement string or the name of a column.
func (r *retrier) mayNameInput() bool {
	left := cmp.Or(r.syntax.Parser().Left, r.syntax.Whole)
	return slices.ContainsFunc(slices.Concat(r.o.Operands, r.o.in), func(word string) bool { return strings.Contains(word, "{") || strings.Contains(word, left) })
}

// warnOfWords checks the new command for the same mistakes that map warns about. It also warns
// where the job's -I placeholder won't be replaced.
func (r *retrier) warnOfWords(preview *api.RetryPreview) {
	note := func(text string) { r.env.Warn("%s", printable.Text(text)) }
	whole := r.syntax.Whole

	plain, _ := r.o.Variables()
	if whole != "" && r.syntax.OccursIn(slices.Collect(maps.Values(plain))...) {
		note(whole + " is left unchanged in -env, because a retry gives all tasks the same value")
	}

	if len(preview.Inputs) == 0 { // the retry works without a preview
		return
	}
	first := &preview.Inputs[0]

	syntax := r.syntaxFor(first, r.o.Operands...)
	if syntax.Whole != whole && r.syntax.OccursIn(r.o.Operands...) {
		note("this command uses braces as placeholders, so " + whole + " is left unchanged; hint: to use braces as plain text, submit a new job")
	}

	syntax.Width = len(first.Values)
	hints.WarnOfUnknownColumns(syntax.Parser(), r.o.Operands, note)
	hints.WarnOfInputAsCode(syntax.Parser(), &r.o.Program, note)
}
