package retry

import (
	"cmp"
	"context"
	"fmt"
	"strings"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/agent/files/transfer"
	"github.com/scagent/scagent/command/internal/lists"
	"github.com/scagent/scagent/command/internal/mapcmd"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/printable"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// packDrafts sends the files that tasks of a map have never got. Their paths come from the agent, so it reads them only at the
// place of that map. The agent has checked the user.
func (r *retrier) packDrafts(ctx context.Context, job tasks.ID, drafts map[uint32]tasks.Draft) (map[uint32]schema.DraftFiles, error) {
	if len(drafts) == 0 {
		return nil, nil
	}

	info, err := r.client.Info(ctx)
	if err != nil {
		return nil, err
	}
	isOfThisHost := strings.HasPrefix(info.ID, job.Owner()) // a job with drafts stays with the agent of its map

	here := mapcmd.CurrentPlace()
	all := map[uint32]schema.DraftFiles{}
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
		r.env.Note("tasks whose files were never sent fail again; to send them, run retry as %s", printable.Text(elsewhere))
	}
	return all, nil
}

// packDraft returns an error only if an upload fails. A file that cannot be read fails its own task.
func (r *retrier) packDraft(ctx context.Context, d *tasks.Draft) (sent schema.DraftFiles, _ error) {
	p := transfer.NewPacker(r.env.InformOf)
	p.InlineLeft = 0
	r.packers = append(r.packers, p)

	t := &tasks.Task{Stdin: &tasks.Content{}, Callee: &tasks.Callee{}}
	if err := r.readDraft(d, t, p); err != nil {
		return schema.DraftFiles{Reason: printable.Text(err.Error())}, nil
	}
	if err := p.SendUploads(ctx, r.client); err != nil {
		return sent, err
	}

	sent.StdinBlob = t.Stdin.Blob
	sent.OwnInputs = rawtext.EscapeAll(t.Callee.OwnInputs)
	if len(d.Files) > 0 {
		sent.Files = api.RetryFilesOf(t)
	}
	return sent, nil
}

// readDraft packs the files of d into t.
func (r *retrier) readDraft(d *tasks.Draft, t *tasks.Task, p *transfer.Packer) error {
	if d.Stdin != "" {
		if _, err := p.PackFile(rawtext.Unescape(d.Stdin), t.Stdin); err != nil {
			return fmt.Errorf("-stdin: %w", err)
		}
	}

	files, err := r.o.Expand(lists.Map(d.Files, inputFileOf), p.Note)
	if err == nil {
		err = cmp.Or(transfer.MarkOwnInputs(t, files), r.o.Pack(t, files, p))
	}
	if err != nil {
		return fmt.Errorf("-in: %w", err)
	}
	return nil
}

func inputFileOf(f tasks.DraftFile) transfer.InputFile {
	return transfer.InputFile{Path: rawtext.Unescape(f.Path), Name: rawtext.Unescape(f.Name), Pattern: rawtext.Unescape(f.Pattern)}
}
