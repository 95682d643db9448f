package calls

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"

	"github.com/scagent/scagent/agent/api"
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
)

// maxDownloads limits how many results are downloaded from the agent at once. It applies separately
// to returned results and to fetch requests.
const maxDownloads = 4

// askForBytes marks t so that its function may return its result as a file. The result of a lazy
// call stays on its worker.
func (s *session) askForBytes(t *tasks.Task, r *request) {
	switch {
	case r.Group:
		opaque.Ask(t, opaque.Return, nil)
		opaque.MarkGroup(t)
	case r.Lazy:
		opaque.Ask(t, opaque.HoldFor(t), r.Held)
	default:
		opaque.Ask(t, opaque.Return, r.Held)
	}

	if r.SingleUse {
		opaque.MarkSingleUse(t)
	}
	if r.Siblings != "" {
		opaque.SetSiblings(t, r.Siblings)
	}
}

func isResultFile(f api.OutputStatus) bool { return f.Name == opaque.ResultName }

func isOwnFile(f api.OutputStatus) bool { return !isResultFile(f) }

// finish answers the call that belongs to a finished task, after downloading the task's files. If
// the only file is the function's result, it is downloaded in the background.
func (s *session) finish(ctx context.Context, index int, t *api.TaskStatus) {
	answer := answerOf(t)
	s.showNotices(t)

	if i := slices.IndexFunc(t.Temp, isResultFile); i >= 0 {
		answer.Held = &opaque.Held{Task: t.ID, Blob: t.Temp[i].Blob, Size: t.Temp[i].Size, Holder: t.WorkerID}
	}

	// The changes that a failed call has kept aren't downloaded, but they get a note.
	if hasFiles := slices.ContainsFunc(t.Outputs, isOwnFile); hasFiles || t.KeptChanges != nil {
		s.project.disk.Lock()
		defer s.project.disk.Unlock()

		answer.Wrote = hasFiles && s.options.HasProject()
		s.results.write(ctx, t, answer)
		s.ledger.finish(index, answer)
		return
	}

	i := slices.IndexFunc(t.Outputs, isResultFile)
	if i < 0 || answer.Error != nil {
		s.ledger.finish(index, answer)
		return
	}

	s.returned.Go(func() (err error) {
		answer.File, err = s.saveReturned(ctx, &t.Outputs[i])
		if err != nil {
			answer.Result = nil
			answer.Error = newFailure(reasonLost, "can't download the result: %v", err)
		}

		s.ledger.finish(index, answer)
		s.client.DropOutputs(ctx, t.ID) // nobody else can read it; on error, it is removed with the job
		return nil
	})
}

// minLinkedBytes is the smallest file that is shared with the agent by a hard link. For a smaller
// file, the extra request costs more than the copy.
const minLinkedBytes = 1 << 20

func (s *session) saveReturned(ctx context.Context, f *api.OutputStatus) (path string, _ error) {
	if path = s.newResultPath(); f.Size >= minLinkedBytes && s.client.LinkBlob(ctx, f.Blob, path) == nil {
		return path, nil
	}
	return s.save(ctx, func(to io.Writer) error { return s.copyReturned(ctx, to, f) })
}

func (s *session) newResultPath() string {
	return filepath.Join(s.options.resultsDir, "result-"+rand.Text())
}

func (s *session) copyReturned(ctx context.Context, to io.Writer, f *api.OutputStatus) error {
	if f.Blob == "" {
		_, err := to.Write(f.ContentBase64)
		return err
	}

	from, err := s.client.GetBlob(ctx, f.Blob)
	if err != nil {
		return err
	}
	defer from.Close()

	return copyAll(to, from, f.Size)
}

// fetch downloads, in the background, a result that a lazy call left on its worker. It answers r
// with the path of the local file.
func (s *session) fetch(ctx context.Context, r *request) {
	s.fetched.Go(func() error {
		path, err := s.save(ctx, func(to io.Writer) error { return s.copyHeld(ctx, to, r.Fetch) })
		switch {
		case errors.As(err, new(*fs.PathError)):
			s.ledger.reject(r, newFailure(reasonLost, "can't download the result: %v", err))
		case err != nil:
			s.ledger.reject(r, newFailure(reasonHeldLost, "%v", err))
		default:
			s.ledger.answer(r, &reply{File: path})
		}
		return nil
	})
}

// copyHeld downloads a result that was left on its worker. It verifies the checksum, because the
// agent only forwards the bytes.
func (s *session) copyHeld(ctx context.Context, to io.Writer, held *opaque.Held) error {
	from, err := s.client.GetFile(ctx, held.Task, held.Blob)
	if err != nil {
		return err
	}
	defer from.Close()

	sum := sha256.New()
	if err := copyAll(io.MultiWriter(to, sum), from, held.Size); err != nil {
		return err
	}

	if hex.EncodeToString(sum.Sum(nil)) != held.Blob {
		return errors.New("the result that the worker sent doesn't match its checksum")
	}
	return nil
}

func copyAll(to io.Writer, from io.Reader, size int64) error {
	n, err := io.CopyBuffer(struct{ io.Writer }{to}, io.LimitReader(from, size), make([]byte, 256<<10))
	if err == nil && n < size {
		return io.ErrUnexpectedEOF
	}
	return err
}

// save creates a file in the results directory, fills it with write, and returns its path. It
// starts over if the agent restarts. The Python or Node.js process removes the file.
func (s *session) save(ctx context.Context, write func(io.Writer) error) (path string, err error) {
	path = s.newResultPath()
	err = s.batch.Persist(ctx, func() error {
		f, err := os.Create(path)
		if err != nil {
			return err
		}
		return errors.Join(write(f), f.Close())
	})

	if err != nil {
		os.Remove(path)
		return "", err
	}
	return path, nil
}
