package jobs

import (
	"bufio"
	"cmp"
	"context"
	"io"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// OpenSelection opens a tree that a task has produced. The result includes the contents of only the
// files that match req.Patterns.
func (svc *Service) OpenSelection(ctx context.Context, task tasks.ID, req api.SelectionRequest) (io.ReadCloser, error) {
	owner, err := svc.cfg.Locate(ctx, task)
	if err != nil {
		return nil, err
	}
	if owner == nil {
		return svc.openOwnSelection(ctx, task, req)
	}

	res, err := owner.do(ctx, call{route: "POST /v1/tasks/{id}/selection", ref: Ref{ID: task}, body: req})
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

func (svc *Service) openOwnSelection(ctx context.Context, task tasks.ID, req api.SelectionRequest) (io.ReadCloser, error) {
	whole, err := svc.OpenOwnFile(ctx, task, req.Blob)
	if err != nil {
		return nil, err
	}

	selected, to := io.Pipe()
	go func() {
		defer whole.Close()

		buffered := bufio.NewWriter(to)
		err := filetree.Selection(rawtext.UnescapeAll(req.Patterns)).Copy(buffered, whole)
		to.CloseWithError(cmp.Or(err, buffered.Flush()))
	}()

	if _, err := io.CopyN(io.Discard, selected, req.Offset); err != nil {
		selected.Close()
		return nil, api.BadRequest("the selection ends before the offset %d: %v", req.Offset, err)
	}
	return selected, nil
}
