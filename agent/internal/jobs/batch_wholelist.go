package jobs

import (
	"bufio"
	"cmp"
	"compress/gzip"
	"context"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// maxDrafts limits RetryPreview.Drafts, so that the files of those tasks fit into one request. Any
// others are left for the next retry.
const maxDrafts = 100_000

// SetList stores the complete list of tasks for one of this agent's batches, so that a retry can
// run the tasks that were never added.
func (svc *Service) SetList(ctx context.Context, id tasks.ID, req api.ListRequest) error {
	run, err := svc.backend.Run(id)
	if err != nil {
		return svc.unknown(id, err)
	}
	if req.Blob == "" || req.Count < 1 {
		return api.BadRequest("a list needs a blob and a count of at least 1")
	}

	common, err := api.ParseBatchTask(req.Common)
	if err != nil {
		return err
	}

	l := master.List{Count: req.Count, Lines: tasks.Content{Blob: req.Blob}, Common: *common.Task()}
	l.Common.By = api.UserOf(ctx)

	c := &converter{ctx: svc.withImages(ctx, tasks.Target{}, false), b: svc.backend}
	if err := cmp.Or(c.content(&l.Lines, "blob", "blob"), c.settle(&l.Common)); err != nil {
		return err
	}
	return run.SetList(l)
}

// signDraft records which user the paths in t's draft belong to. A draft is a task whose files
// haven't been uploaded. Keepers can't verify the user, so signDraft rejects drafts in a detached
// batch.
func (b *Batch) signDraft(t *tasks.Task) error {
	if t.Draft == nil {
		return nil
	}
	if b.handsOver {
		return api.BadTask("a detached batch can't contain a draft; hint: send the task with its files")
	}

	t.Draft.By = t.By
	return nil
}

// unfinished returns the tasks that a retry of a batch should run: first the unsuccessful tasks,
// and then the tasks in its stored list that were never added.
func (svc *Service) unfinished(id tasks.ID) (*master.Repetition, error) {
	again, err := svc.backend.Unfinished(id)
	if err != nil || again.Rest == nil {
		return again, err
	}

	unsuccessful := again.Tasks
	again.Tasks = func(yield func(uint32, tasks.Task) bool) {
		for index, t := range unsuccessful {
			if !yield(index, t) {
				return
			}
		}
		if again.Err != nil {
			return
		}

		if err := svc.readList(again.Rest, again.Options.Round.FirstNew, yield); err != nil {
			again.Err = api.BadTask("can't read the stored list of job %s: %v; hint: submit the job again", id.Short(), err)
		}
	}
	return again, nil
}

// readList yields the tasks in the stored list l, starting at position from.
func (svc *Service) readList(l *master.List, from int, yield func(uint32, tasks.Task) bool) error {
	f, err := openContent(svc.backend, &l.Lines)
	if err != nil {
		return err
	}
	defer f.Close()

	plain, err := gzip.NewReader(f)
	if err != nil {
		return err
	}
	lines := bufio.NewScanner(plain)
	lines.Buffer(nil, MaxTaskBytes)

	for position := range l.Count {
		if !lines.Scan() {
			return cmp.Or(lines.Err(), io.ErrUnexpectedEOF)
		}
		if position < from {
			continue
		}

		line, err := api.ParseBatchTask(lines.Bytes())
		if err != nil {
			return err
		}

		t := api.WithCommon(line.Task(), &l.Common)
		if t.Draft != nil {
			t.Draft.By = l.Common.By
		}

		index := uint32(position)
		if !yield(*cmp.Or(line.Index, &index), t) {
			return nil
		}
	}
	return nil
}

// completeDraft adds the files that came with the retry to a draft, which is a task whose files
// weren't uploaded. If the retry didn't bring them, the task is left to fail again.
func (svc *Service) completeDraft(ctx context.Context, t *tasks.Task, index uint32, c *retryChanges) error {
	if !t.Draft.LacksFiles() {
		return nil
	}

	sent, isSent := c.Drafts[index]
	if !isSent || sent.Reason != "" {
		t.Draft.Reason = cmp.Or(sent.Reason, "its files weren't uploaded, so run scagent retry as "+t.Draft.Place)
		return nil
	}

	if t.Draft.Stdin != "" {
		t.Stdin = &tasks.Content{Blob: sent.StdinBlob}
	}
	if t.Callee != nil {
		t.Callee.OwnInputs = append(t.Callee.OwnInputs, rawtext.UnescapeAll(sent.OwnInputs)...)
	}
	t.Draft = nil

	files, err := newReplacedInputs(ctx, svc.backend, sent.Files)
	if err != nil {
		return err
	}
	return files.apply(t)
}
