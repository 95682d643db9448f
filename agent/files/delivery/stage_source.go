package delivery

import (
	"context"
	"io"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/syntax/rawtext"
)

// selectingSource is a Source that leaves the unwanted contents out of a tree.
type selectingSource interface {
	GetSelection(ctx context.Context, task tasks.ID, r schema.SelectionRequest) (io.ReadCloser, error)
}

// openTree returns a tree with at least the wanted files. An older agent sends all.
func (w *ResultWriter) openTree(ctx context.Context, task tasks.ID, packed *schema.OutputStatus) (io.ReadCloser, error) {
	source, selects := w.Client.(selectingSource)
	if !selects || len(w.Only) == 0 || packed.Blob == "" {
		return w.openContent(ctx, task, packed)
	}

	open := func(offset int64) (io.ReadCloser, error) {
		return source.GetSelection(ctx, task, schema.SelectionRequest{Blob: packed.Blob, Patterns: rawtext.EscapeAll(w.Only), Offset: offset})
	}

	body, err := open(0)
	switch {
	case err != nil:
		return w.openContent(ctx, task, packed)
	case w.Resumer == nil:
		return body, nil
	}
	return w.Resumer.Resumed(ctx, body, open), nil
}
