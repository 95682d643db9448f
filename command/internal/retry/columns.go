package retry

import (
	"context"
	"math"
	"slices"

	"github.com/scagent/scagent/command/internal/mapcmd"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/replacement"
)

// warnOfUnknownColumns prints a warning for each word in braces of the new command that resembles the name of a
// column of the job.
func (r *retrier) warnOfUnknownColumns(ctx context.Context, job tasks.ID) {
	parser := &replacement.Parser{Left: "{", Right: "}", Width: math.MaxInt}
	hasName := func(text string) bool { return len(parser.UnknownNames(text)) > 0 }
	if !slices.ContainsFunc(r.o.Operands, hasName) {
		return
	}

	preview, err := r.client.PreviewRetry(ctx, job, true)
	if err != nil || len(preview.Inputs) == 0 { // older agents have no preview, and the retry works without it
		return
	}

	parser.Names = preview.Inputs[0].Names
	mapcmd.WarnOfMistypedColumns(parser, r.o.Operands, func(text string) { r.env.Note("%s", text) })
}
