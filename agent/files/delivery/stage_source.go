package delivery

import (
	"bytes"
	"context"
	"io"
	"os"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/agent/files/delivery/decide"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/leftover"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// selectingSource is a Source that leaves the unwanted contents out of a tree.
type selectingSource interface {
	GetSelection(ctx context.Context, task tasks.ID, r api.SelectionRequest) (io.ReadCloser, error)
}

// projectSource is a Source that can download a project's results by transferring only the new
// bytes.
type projectSource interface {
	GetProjectFile(ctx context.Context, task tasks.ID, hash, name string) (io.ReadCloser, error)
}

// fileSource is a Source whose blobs this process may be able to open as files.
type fileSource interface {
	OpenBlobFile(ctx context.Context, hash string) (*os.File, error)
}

// openTree opens a tree that contains at least the wanted files. If the agent can't filter the
// tree, it opens the whole tree.
func (r *Receiver) openTree(ctx context.Context, task *api.TaskStatus, packed *api.OutputStatus) (io.ReadCloser, error) {
	source, selects := r.cfg.Agent.(selectingSource)
	if !selects || len(r.cfg.Only) == 0 || packed.Blob == "" {
		return r.openContent(ctx, task, packed)
	}

	open := func(offset int64) (io.ReadCloser, error) {
		return source.GetSelection(ctx, task.ID, api.SelectionRequest{Blob: packed.Blob, Patterns: rawtext.EscapeAll(r.cfg.Only), Offset: offset})
	}

	body, err := open(0)
	switch {
	case err != nil:
		return r.openContent(ctx, task, packed)
	case r.cfg.Resumer == nil:
		return body, nil
	}
	return r.cfg.Resumer.Resumed(ctx, body, open), nil
}

// openContent returns the content of a file.
func (r *Receiver) openContent(ctx context.Context, task *api.TaskStatus, f *api.OutputStatus) (io.ReadCloser, error) {
	if source, hasFiles := r.cfg.Agent.(fileSource); hasFiles && f.Size >= project.MinLooseBytes {
		if file, err := source.OpenBlobFile(ctx, f.Blob); err == nil {
			return file, nil
		}
	}

	isOnWorker := leftover.SetOf(f.Blob) != ""
	open := func(offset int64) (io.ReadCloser, error) {
		if source, canCompare := r.cfg.Agent.(projectSource); canCompare && hasProject(task) && offset == 0 && !isOnWorker {
			return source.GetProjectFile(ctx, task.ID, f.Blob, f.FullName())
		}
		return r.cfg.Agent.GetFileFrom(ctx, task.ID, f.Blob, offset)
	}

	switch {
	case f.Blob == "":
		return io.NopCloser(bytes.NewReader(f.ContentBase64)), nil
	case r.cfg.Resumer != nil:
		return r.cfg.Resumer.Download(ctx, open)
	case r.cfg.Purpose != decide.Following || r.cfg.Followed.IsElsewhere || isOnWorker:
		return open(0)
	}
	return r.cfg.Agent.GetBlob(ctx, f.Blob)
}
