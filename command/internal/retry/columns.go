package retry

import (
	"context"
	"slices"
	"strings"

	"github.com/scagent/scagent/command/internal/hints"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// warnOfBraces prints the warnings of map about the words in braces of the new command: a name that is not a
// column, and an input in the script of a shell.
func (r *retrier) warnOfBraces(ctx context.Context, job tasks.ID) {
	hasBrace := func(word string) bool { return strings.Contains(word, "{") }
	if !slices.ContainsFunc(r.o.Operands, hasBrace) {
		return
	}

	preview, err := r.client.PreviewRetry(ctx, job, true)
	if err != nil || len(preview.Inputs) == 0 { // older agents have no preview, and the retry works without it
		return
	}

	first := preview.Inputs[0]
	parser := &replacement.Parser{Left: "{", Right: "}", Width: len(first.Values), Names: first.Names}
	note := func(text string) { r.env.Note("%s", text) }
	hints.WarnOfUnknownColumns(parser, r.o.Operands, note)
	hints.WarnOfInputAsCode(parser, &r.o.Program, note)
}
