package worker

import (
	"bytes"
	"context"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/wire"
)

// open returns contents that are inside the task, or fetches them from the master by their hash.
func (w *Worker) open(ctx context.Context, a *attempt, c *tasks.Content) (io.ReadCloser, error) {
	if c.Blob == "" {
		return io.NopCloser(bytes.NewReader(c.Inline)), nil
	}

	before := w.linkOf(a)
	r, err := w.cfg.Open(ctx, a.master, c)
	if err == nil || c.Size == tasks.StreamSize { // a stream ends with its master
		return r, err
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
