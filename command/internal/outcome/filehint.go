package outcome

import (
	"fmt"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
)

// FileHint says why the files of a task have not arrived, and which option helps. It is "" if the worker has seen no reason.
// howToKeep returns the advice for a discarded file. It is nil for a command that does not know the line of the job.
func FileHint(t *api.TaskStatus, howToKeep func(name string) string) string {
	shown := func(name string) string { return printable.Text(tasks.QuoteWord(tasks.Shorten(name, 200))) }

	switch cause := t.Cause.OrZero(); {
	case cause.DiscardedFile != "":
		advice := "to get files back, use -project, or name them with -out"
		if howToKeep != nil {
			advice = howToKeep(cause.DiscardedFile)
		}
		return fmt.Sprintf("the job has made or changed %s, which was deleted with its work directory; %s", shown(cause.DiscardedFile), advice)
	case cause.MissingOutputDir != "":
		return fmt.Sprintf("the directory %s does not exist on the worker; -relative makes the directories above each -out, or use mkdir -p in the command",
			shown(cause.MissingOutputDir))
	}
	return ""
}
