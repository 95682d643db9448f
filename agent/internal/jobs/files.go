package jobs

import (
	"context"
	"io"
	"net/http"
	"net/url"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
)

// OpenFile opens a file that a task, or a retry of it, has made.
func (svc *Service) OpenFile(ctx context.Context, task tasks.ID, hash string) (io.ReadCloser, error) {
	owner, err := svc.cfg.Locate(ctx, task)
	if err != nil {
		return nil, err
	}
	if owner == nil {
		return svc.OpenOwnFile(ctx, task, hash)
	}

	res, err := owner.do(ctx, call{route: "GET /v1/tasks/{id}/files/" + url.PathEscape(hash), ref: Ref{ID: task}})
	if err != nil {
		return nil, err
	}
	return res.Body, nil
}

// OpenOwnFile opens a file produced by one of this agent's tasks. Unlike the result of OpenFile, it
// supports seeking.
func (svc *Service) OpenOwnFile(ctx context.Context, task tasks.ID, hash string) (io.ReadSeekCloser, error) {
	maker, err := svc.makerOf(task, hash)
	switch {
	case err != nil:
		return nil, svc.unknown(task, err)
	case !tasks.IsHash(hash):
		return nil, BadHash(hash)
	case maker == nil:
		return nil, &api.Error{Code: api.CodeUnknownBlob, Message: "task " + task.String() + " has no output with this hash", Status: http.StatusNotFound}
	case !hasReturned(maker, hash):
		return svc.openTemp(ctx, maker, hash)
	}

	f, _, err := svc.backend.OpenBlob(hash)
	return f, err
}

// hasReturned reports whether t has sent its master an output file or checkpoint with the given
// hash.
func hasReturned(t *tasks.Result, hash string) bool {
	isFile := func(f tasks.OutputFile) bool { return f.Blob == hash }
	return slices.ContainsFunc(t.Outputs, isFile) || t.Checkpoint != nil && t.Checkpoint.Blob == hash
}

// makerOf returns the result that produced the file with the given hash, looking at task and its
// retries. It returns nil if there is none. If several results left the file on their workers, it
// returns the newest.
func (svc *Service) makerOf(task tasks.ID, hash string) (*tasks.Result, error) {
	first, err := svc.backend.Task(task)
	if err != nil {
		return nil, err
	}
	if hasReturned(&first, hash) {
		return &first, nil
	}

	job, err := svc.jobOf(task)
	if err != nil {
		return nil, err
	}
	if job != nil {
		for _, id := range slices.Backward(job.Parts()[1:]) {
			t, err := svc.backend.Task(id)
			if err == nil && (hasReturned(&t, hash) || tempOf(&t, hash) != nil) {
				return &t, nil
			}
		}
	}

	if tempOf(&first, hash) != nil {
		return &first, nil
	}
	return nil, nil
}

// DropFiles removes the output files of a task, a job or a run, for all clients.
func (svc *Service) DropFiles(ctx context.Context, ref Ref) error {
	c := call{route: "DELETE /v1/tasks/{id}/outputs", ref: ref}
	_, err := atOwner(ctx, svc, c, func() (struct{}, error) { return struct{}{}, svc.dropFiles(ref) })
	return err
}

func (svc *Service) dropFiles(ref Ref) error { return svc.eachPart(ref, svc.backend.DropFiles) }

// eachPart calls do with a task or a run, and with its retries if ref includes them.
func (svc *Service) eachPart(ref Ref, do func(tasks.ID) error) error {
	parts, err := svc.partsOf(ref)
	if err != nil {
		return err
	}

	for _, part := range slices.Backward(parts) { // newest first, so that an unfinished retry fails before anything is done
		if err := do(part); err != nil {
			return svc.unknown(part, err)
		}
	}
	return nil
}

// BadHash returns the error for a text that is not a hash.
func BadHash(hash string) error {
	return api.BadRequest("invalid hash %.80q: expected 64 lower-case hexadecimal digits", hash)
}
