package outcome

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/oldtext"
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
	case cause.StrayFile != "":
		return fmt.Sprintf("the job has written %s on %s, outside of the project, so it does not come back; write it into the project%s",
			printable.Text(tasks.Shorten(cause.StrayFile, 200)), printable.Text(t.Worker), adviceOnRoot(cause.StrayFile))
	case cause.MissingOutputDir != "":
		return fmt.Sprintf("the directory %s does not exist on the worker; -relative makes the directories above each -out, or use mkdir -p in the command",
			shown(cause.MissingOutputDir))
	case oldtext.IsHarmlessChangeInRepository(t.Error):
		return "without -in .git, such a change of .git fails only on a worker up to release 7; upgrade it, or add -exclude .git"
	}
	return ""
}

// adviceOnRoot returns the end of the hint about a stray file, which is empty unless a larger project can contain it.
func adviceOnRoot(name string) string {
	if strings.HasPrefix(name, "../") {
		return ", or send a directory above with -project-root"
	}
	return ""
}
