package master

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
)

// Temporary files (tasks.Task.OutputsTemp) stay on the worker that created them. If they are lost,
// a round reruns their task, which is called a remake. Package internal/rounds implements this for
// the job that created the files, and temp_recovery.go for a run that needs them.

// ErrCannotRemake is returned for temporary files that are lost for good. It wraps tasks.ErrBadOptions.
var ErrCannotRemake error = rounds.ErrCannotRemake

// TempFiles is what a master needs from its agent to replace lost temporary files.
type TempFiles interface {
	// Missing returns the hashes of the files that their holder does not have. An error means that it did not answer.
	Missing(ctx context.Context, files []tasks.Content) ([]string, error)
	// Remake is like Run.Remake, for a job on any node.
	Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (Remaking, error)
}

// Remaking is the answer of Run.Remake. It says whether the temporary files are available, or are
// still being recreated.
type Remaking struct {
	// Job is the job or task whose newest results list the files. Recreated files may have
	// different hashes.
	Job tasks.ID
	// Wait says why the caller must ask again later. It is nil if the results of Job can be read
	// now.
	Wait *tasks.Wait
	// Waits is Wait as a sentence.
	Waits string
	// Round is the number of the first round that the caller has waited for, or 0.
	Round int
}

// Remake checks whether a job's temporary files with the hashes in blobs still exist, and starts a
// round to rerun the tasks whose files are lost. It doesn't wait for that round, and any number of
// callers share it. id is the id of r or of one of its tasks. awaited is the Round from the
// previous answer to this caller, or 0.
func (r *Run) Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (Remaking, error) {
	j, err := r.wholeJob()
	if err != nil {
		return Remaking{}, err
	}
	view := j.view.At(id)
	p, err := r.m.remaker.Check(ctx, view, blobs, awaited)
	if r.m.ctx.Err() != nil {
		err = ErrClosed
	}
	return Remaking{Job: view.ID(), Wait: p.Wait, Waits: wording.Wait(p.Wait), Round: cmp.Or(awaited, p.Round)}, err
}

// remakeHost adapts a Master to the rounds.Host interface.
type remakeHost Master

func (m *remakeHost) Missing(ctx context.Context, files []tasks.Content) ([]string, error) {
	if m.cfg.TempFiles == nil {
		return nil, nil
	}
	return m.cfg.TempFiles.Missing(ctx, files)
}

func (m *remakeHost) Offline() bool {
	m.mu.Lock()
	defer m.mu.Unlock()

	return m.cfg.Offline()
}

func (m *remakeHost) Sync(run tasks.ID) { (*Master)(m).syncBlocks(run) }

func (m *remakeHost) Submit(ctx context.Context, s tasks.Submission) error {
	_, err := (*Master)(m).Submit(ctx, s)
	return err
}

func (m *remakeHost) SubmitCopies(ctx context.Context, s tasks.Submission, limit int, of []tasks.ID) error {
	_, err := (*Master)(m).submitCopies(ctx, s, limit, slices.Values(of), Changes{})
	return err
}

func (m *remakeHost) Go(f func(context.Context)) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	if m.closed {
		return ErrClosed
	}
	m.wg.Go(func() { f(m.ctx) })
	return nil
}
