package delivery

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/tree"
)

// NothingFetched returns the error of a fetch that has found no file to write. made has the files of the job.
func NothingFetched(id tasks.ID, run *api.RunSummary, patterns []string, made tree.NameList) error {
	open := run.Queued + run.Running
	later := ""
	if open > 0 {
		later = fmt.Sprintf("; %d of its tasks %s not ended", open, tasks.Plural(open, "has", "have"))
	}

	switch {
	case made.Count > 0:
		var quoted []string
		for _, p := range patterns {
			quoted = append(quoted, fmt.Sprintf("%.80q", p))
		}
		return fmt.Errorf("%s has made no file that matches %s; it has made %s%s", id.Short(), strings.Join(quoted, " or "), made, later)
	case open > 0:
		return fmt.Errorf("%s has made no files so far%s", id.Short(), later)
	case run.Retries != nil:
		return fmt.Errorf("%s has no files to fetch; only the newest round of each task counts", id.Short())
	case run.Done < run.Count: // it may have -out
		return fmt.Errorf("%s has no files to fetch; see how it ended: scagent status %s", id.Short(), id.Short())
	}
	return fmt.Errorf("%s has made no files to fetch; submit and map keep those that match -out", id.Short())
}

// ExplainEarlierFiles returns the notes and the error of writing the files of a task, if -key has selected the earlier
// job of that task.
func ExplainEarlierFiles(t *api.TaskStatus, notes []string, err error) ([]string, error) {
	var rejected *api.Error
	if errors.As(err, &rejected) && rejected.Code == api.CodeUnknownBlob {
		return notes, fmt.Errorf("the files of %s were fetched before, and the agent has removed them; to make them again, give another -key", t.ID.Short())
	}

	madeNoFiles := t.State == tasks.StateDone && len(t.Outputs) == 0
	if madeNoFiles && err == nil && len(notes) == 0 {
		return []string{fmt.Sprintf("%s has made no files; it ran with the -out of its own submission", t.ID.Short())}, nil
	}
	return notes, err
}
