package outcome

import (
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// FileHint says why the files of a task have not arrived, and which option helps. It is "" if the worker has seen no reason.
func FileHint(t *api.TaskStatus) string {
	shown := func(name string) string { return printable.Text(tasks.QuoteWord(tasks.Shorten(name, 200))) }

	switch cause := t.Cause.OrZero(); {
	case cause.DiscardedFile != "":
		return fmt.Sprintf("the job has made %s, which was deleted with its work directory; to get files back, name them with -out",
			shown(cause.DiscardedFile))
	case cause.MissingOutputDir != "":
		return fmt.Sprintf("the directory %s does not exist on the worker; -relative makes the directories above each -out, or use mkdir -p in the command",
			shown(cause.MissingOutputDir))
	}
	return ""
}
