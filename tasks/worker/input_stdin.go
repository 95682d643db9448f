package worker

import (
	"context"
	"io"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/blob"
)

// openStdin opens the standard input of a. The caller calls done when the attempt has ended.
func (w *Worker) openStdin(ctx context.Context, a *attempt) (in io.ReadCloser, done func(), err error) {
	in, err = w.open(ctx, a, a.task.Stdin)
	if err != nil {
		return nil, nil, err
	}

	if !w.evictsStdin(a.task) {
		return in, func() { in.Close() }, nil
	}

	if held, isHeld := in.(*blob.Held); isHeld {
		held.KeepForRun(context.Background()) // this context has no job, so it isn't kept for one
	}
	return in, func() {
		in.Close()
		w.cfg.Cache.Evict(a.task.Stdin.Blob)
	}, nil
}

func (w *Worker) evictsStdin(t *tasks.Task) bool {
	return w.cfg.Cache != nil && t.Notes[blob.SingleUseStdin] != ""
}
