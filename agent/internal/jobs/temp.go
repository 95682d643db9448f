package jobs

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/scagent/scagent/agent/api/schema"
	"github.com/scagent/scagent/tasks"
)

// TempOpener is implemented by a Backend that reaches the files which stay on workers.
type TempOpener interface {
	// OpenTemp opens a content at its holder. The error is a *tasks.TempError.
	OpenTemp(ctx context.Context, c *tasks.Content) (io.ReadSeekCloser, error)
}

// tempOf returns the content with a hash that a task has left on its worker, or nil.
func tempOf(t *tasks.Result, hash string) *tasks.Content {
	for _, f := range t.Temp {
		if f.Blob == hash {
			return &tasks.Content{Blob: hash, Size: f.Size, Holder: t.WorkerID}
		}
	}
	return nil
}

// openTemp opens a file that a task has left on its worker.
func (svc *Service) openTemp(ctx context.Context, t *tasks.Result, hash string) (io.ReadSeekCloser, error) {
	opener, ok := svc.backend.(TempOpener)
	if !ok {
		return nil, errors.ErrUnsupported
	}

	f, err := opener.OpenTemp(ctx, tempOf(t, hash))

	var missing *tasks.TempError
	switch {
	case !errors.As(err, &missing):
		return f, err
	case missing.Lost:
		text := fmt.Sprintf("%s no longer has this file of -out-temp; run its job again", t.Worker)
		return nil, &schema.Error{Code: schema.CodeTempLost, Message: text, Status: http.StatusGone}
	}

	text := fmt.Sprintf("%s keeps this file of -out-temp, and does not answer; try again when it is back", t.Worker)
	return nil, &schema.Error{Code: schema.CodeTempUnreachable, Message: text, Status: http.StatusBadGateway}
}
