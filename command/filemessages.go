package command

import (
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/tree"
)

// nothingFetched returns the error of a fetch that has found no file to write. made has the files of the job.
func nothingFetched(id tasks.ID, run *api.RunSummary, patterns []string, made tree.NameList) error {
	open := run.Queued + run.Running
	later := ""
	if open > 0 {
		later = fmt.Sprintf("; %d of its tasks %s not ended", open, plural(open, "has", "have"))
	}

	switch {
	case made.Count > 0:
		quoted := each(patterns, func(p string) string { return fmt.Sprintf("%.80q", p) })
		return fmt.Errorf("%s has made no file that matches %s; it has made %s%s", id.Short(), strings.Join(quoted, " or "), made, later)
	case open > 0:
		return fmt.Errorf("%s has made no files so far%s", id.Short(), later)
	}
	return fmt.Errorf("%s has made no files to fetch; submit and map keep those that match -out", id.Short())
}

// explainEarlierFiles returns the notes and the error of writing the files of a task, if -key has selected the earlier
// job of that task.
func explainEarlierFiles(t *api.TaskStatus, notes []string, err error) ([]string, error) {
	if hasCode(err, api.CodeUnknownBlob) {
		return notes, fmt.Errorf("the files of %s were fetched before, and the agent has removed them; to make them again, give another -key", t.ID.Short())
	}
	if err == nil && len(notes) == 0 && len(t.Outputs) == 0 && t.State == tasks.StateDone {
		return []string{fmt.Sprintf("%s has made no files; it ran with the -out of its own submission", t.ID.Short())}, nil
	}
	return notes, err
}
