package hints

import (
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/command/internal/jobflags"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// ForCommandLine returns advice if the user gave a whole shell line as the name of the program, or a pattern of
// -in without quotes, or has not sent a file that the setup needs; else it is empty.
func ForCommandLine(o *jobflags.Job, t *api.TaskStatus) string {
	if t.Reason == tasks.SetupFailed {
		return setupHint(o, t)
	}
	if t.Reason != tasks.NotFound || t.Kind != tasks.Command {
		return ""
	}

	if advice, _ := o.Unquoted(); advice != "" {
		return advice
	}

	if len(o.Operands) != 1 || !strings.ContainsAny(o.Operands[0], " |;&<>") {
		return ""
	}
	return "this was taken as the name of one program; to run a shell line, use: -shell " + printable.Text(tasks.QuoteWord(o.Operands[0]))
}
