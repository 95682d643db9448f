package retry

import (
	"context"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/taskbuild"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/sender"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/unsent"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// packDrafts uploads the files for the tasks of a map that never received them. The paths come from
// the agent, so it reads them only if retry is running on the map's host, in its directory and as
// its user. The agent has already checked the user.
func (r *retrier) packDrafts(ctx context.Context, job tasks.ID, drafts map[uint32]unsent.Draft) (map[uint32]api.DraftFiles, error) {
	if len(drafts) == 0 {
		return nil, nil
	}

	info, err := r.client.Info(ctx)
	if err != nil {
		return nil, err
	}
	isOfThisHost := strings.HasPrefix(info.ID, job.Owner()) // a job with drafts never leaves the agent that it was submitted to

	here := sender.CurrentPlace()
	all := map[uint32]api.DraftFiles{}
	elsewhere := ""

	for index, d := range drafts {
		if !isOfThisHost || !here.Matches(d.Place) {
			elsewhere = d.Place
			continue
		}

		files, err := r.packDraft(ctx, &d)
		if err != nil {
			return nil, err
		}
		all[index] = files
	}

	if elsewhere != "" {
		r.env.Warn("tasks whose files were never uploaded will fail again; hint: to upload them, run retry as %s", printable.Text(elsewhere))
	}
	return all, nil
}

// packDraft uploads the files of one draft task. It returns an error only if an upload fails. A
// file that can't be read makes just that task fail.
func (r *retrier) packDraft(ctx context.Context, d *unsent.Draft) (sent api.DraftFiles, _ error) {
	t := &tasks.Task{Stdin: &tasks.Content{}, Callee: &tasks.Callee{}}
	item := taskbuild.Item{Task: t, Files: lists.Map(d.Files, inputFileOf), StdinFile: rawtext.Unescape(d.Stdin), ByHash: true}

	switch err := r.build(ctx, "-in", &item); {
	case err != nil && item.WasRead:
		return sent, err
	case err != nil:
		return api.DraftFiles{Reason: printable.Text(err.Error())}, nil
	}

	sent.StdinBlob = t.Stdin.Blob
	sent.OwnInputs = rawtext.EscapeAll(t.Callee.OwnInputs)
	if len(d.Files) > 0 {
		sent.Files = api.RetryFilesOf(t)
	}
	return sent, nil
}

func inputFileOf(f unsent.DraftFile) transfer.InputFile {
	return transfer.InputFile{Path: rawtext.Unescape(f.Path), Name: rawtext.Unescape(f.Name), Pattern: rawtext.Unescape(f.Pattern)}
}
