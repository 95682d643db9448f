package worker

import (
	"bytes"
	"context"
	"errors"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/wire"
)

// open returns a reader for c. It reads inline content from the task itself, and fetches other
// content by its hash with Config.Open.
func (w *Worker) open(ctx context.Context, a *attempt, c *tasks.Content) (io.ReadCloser, error) {
	if c.Blob == "" {
		return io.NopCloser(bytes.NewReader(c.Inline)), nil
	}

	before := w.linkOf(a)
	r, err := w.fetch(ctx, a, c)
	if err == nil && c.Size == execution.StreamSize && a.task.Terminal != nil {
		return a.watchKeys(r), nil
	}
	if err == nil || c.Size == execution.StreamSize { // a stream ends with its master
		return r, err
	}

	if missing, ok := errors.AsType[*execution.TempError](err); ok {
		a.missingTemp.Store(missing)
	}

	if after := w.linkOf(a); after == nil || after != before {
		a.inputCutOff.Store(true)
	}
	return nil, err
}

func (w *Worker) linkOf(a *attempt) *wire.Link {
	w.mu.Lock()
	defer w.mu.Unlock()
	return a.link
}

// lostInputWithLink reports whether an attempt could not start because its master was away while it fetched an input.
// Neither the task nor this worker is at fault then.
func (a *attempt) lostInputWithLink(o *tasks.Outcome) bool {
	return o.Code == tasks.Internal && o.Fault == tasks.FaultStart && a.inputCutOff.Load()
}

// lacksTemp reports whether an attempt could not start because a temporary input couldn't be
// fetched from the worker that holds it.
func (a *attempt) lacksTemp(o *tasks.Outcome) bool {
	isUnprepared := o.Code == tasks.Internal || o.Code == tasks.SetupFailed
	return isUnprepared && a.missingTemp.Load() != nil
}
