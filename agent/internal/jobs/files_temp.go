package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/store/leftover"
)

// tempOf returns the temporary file with the given hash that t left on its worker, or nil if there
// is none. For one of a failed task's changes, the size is unknown.
func tempOf(t *tasks.Result, hash string) *tasks.Content {
	if set := leftoversOf(t); set != "" && set == leftover.SetOf(hash) {
		return &tasks.Content{Blob: hash, Holder: t.WorkerID}
	}

	for _, f := range t.Temp {
		if f.Blob == hash {
			return &tasks.Content{Blob: hash, Size: f.Size, Holder: t.WorkerID}
		}
	}
	return nil
}

// leftoversOf returns the set of blobs in which t has left its changes on its worker, or "".
func leftoversOf(t *tasks.Result) leftover.Set {
	if len(t.Temp) == 0 {
		return ""
	}
	return leftover.SetOf(t.Temp[0].Blob) // a failed task has no other temporary files
}

// unprotectLeftovers tells the worker of a task that the changes it has left there were fetched.
func (svc *Service) unprotectLeftovers(ctx context.Context, task tasks.ID) {
	if t, err := svc.backend.Task(task); err == nil && leftoversOf(&t) != "" {
		svc.backend.UnprotectLeftovers(ctx, t.WorkerID, leftoversOf(&t))
	}
}

// openTemp opens a file that a task has left on its worker.
func (svc *Service) openTemp(ctx context.Context, t *tasks.Result, hash string) (io.ReadSeekCloser, error) {
	what := "-out-temp file"
	if leftoversOf(t) != "" {
		what = "file"
	}

	f, err := svc.backend.OpenTemp(ctx, tempOf(t, hash))

	missing, isMissing := errors.AsType[*execution.TempError](err)
	switch {
	case !isMissing:
		return f, err
	case missing.Lost:
		text := fmt.Sprintf("%s no longer has this %s; hint: run the job that created it again", t.Worker, what)
		return nil, &api.Error{Code: api.CodeTempLost, Message: text, Status: http.StatusGone}
	}

	text := fmt.Sprintf("this %s is on %s, which isn't responding; hint: try again when it is back", what, t.Worker)
	return nil, &api.Error{Code: api.CodeTempUnreachable, Message: text, Status: http.StatusBadGateway}
}

// OpenTempTree returns small temporary files, all from one result of a task, as a tree of blobs.
// Any of them may be missing from the tree.
func (svc *Service) OpenTempTree(ctx context.Context, task tasks.ID, hashes []string) (io.ReadCloser, error) {
	owner, err := svc.cfg.Locate(ctx, task)
	if err != nil {
		return nil, err
	}
	if owner == nil {
		return svc.OpenOwnTempTree(ctx, task, hashes)
	}

	res, err := owner.do(ctx, call{route: "POST /v1/tasks/{id}/temp", ref: Ref{ID: task}, body: api.TempTreeRequest{Blobs: hashes}})
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

// OpenOwnTempTree is like OpenTempTree, but only for a task that this agent owns.
func (svc *Service) OpenOwnTempTree(ctx context.Context, task tasks.ID, hashes []string) (io.ReadCloser, error) {
	for _, hash := range hashes {
		if !tasks.IsHash(hash) {
			return nil, BadHash(hash)
		}
	}

	if len(hashes) == 0 {
		return emptyTree(), nil
	}

	maker, err := svc.makerOf(task, hashes[0])
	if err != nil {
		return nil, svc.unknown(task, err)
	}
	if maker == nil {
		return emptyTree(), nil
	}

	made := map[string]bool{}
	for _, f := range maker.Temp {
		made[f.Blob] = true
	}
	set := leftoversOf(maker)
	isMade := func(hash string) bool { return made[hash] || set != "" && leftover.SetOf(hash) == set }
	hashes = slices.DeleteFunc(slices.Clone(hashes), func(hash string) bool { return !isMade(hash) })

	packed, err := svc.backend.OpenTempTree(ctx, maker.WorkerID, hashes)
	if err != nil { // the client's requests for single files will find a copy or report why
		return emptyTree(), nil
	}
	return packed, nil
}

func emptyTree() io.ReadCloser {
	var b bytes.Buffer
	filetree.NewWriter(&b).Close() // a buffer does not fail
	return io.NopCloser(&b)
}
