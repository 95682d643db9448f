package delivery

import (
	"errors"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// NothingFetched returns the error for a fetch that found no file to write. patterns are the
// patterns that the user asked for, and made lists the files that the job produced.
func NothingFetched(id tasks.ID, run *api.RunSummary, patterns []string, made filetree.NameList) error {
	open := run.Queued + run.Running
	later := ""
	if open > 0 {
		later = fmt.Sprintf("; note: %d of its tasks %s finished yet", open, phrase.Plural(open, "hasn't", "haven't"))
	}

	switch {
	case made.Count > 0:
		var quoted []string
		for _, p := range patterns {
			quoted = append(quoted, fmt.Sprintf("%.80q", p))
		}
		return fmt.Errorf("job %s has no file that matches %s; note: it produced %s%s", id.Short(), strings.Join(quoted, " or "), made, later)
	case open > 0:
		return fmt.Errorf("job %s hasn't produced any files yet%s", id.Short(), later)
	case run.Retries != nil:
		return fmt.Errorf("job %s has no files to fetch; note: only each task's latest retry is fetched", id.Short())
	case run.Done < run.Count: // the job may have -out, but a task didn't succeed
		return fmt.Errorf("job %s has no files to fetch; hint: see how it ended with: scagent status %s", id.Short(), id.Short())
	}
	return fmt.Errorf("job %s has no files to fetch; hint: to keep a job's files, list them with -out when you submit it", id.Short())
}

// ExplainEarlierFiles adjusts the notes and the error from writing a task's files, for the case
// that -key matched an earlier job instead of starting a new one. It explains that the agent has
// already removed the files, or that the job produced none.
func ExplainEarlierFiles(t *api.TaskStatus, notes []string, err error) ([]string, error) {
	if rejected, ok := errors.AsType[*api.Error](err); ok && rejected.Code == api.CodeUnknownBlob {
		return notes, fmt.Errorf("the files of %s were already downloaded, and the agent has removed its copy; hint: to run the job again, use a different -key", t.ID.Short())
	}

	madeNoFiles := t.State == tasks.StateDone && len(t.Outputs) == 0
	if madeNoFiles && err == nil && len(notes) == 0 {
		return []string{fmt.Sprintf("the earlier job %s produced no files; note: it ran with the -out flags that it was first submitted with", t.ID.Short())}, nil
	}
	return notes, err
}
