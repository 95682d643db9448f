package master

import (
	"cmp"
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/rounds"
)

// Temporary files (tasks.Task.OutputsTemp) stay on the worker that made them. If they are lost, a round repeats their
// task. Package internal/rounds has the side of the job that made them, and temp_recovery.go that of a run that needs them.

// ErrCannotRemake is returned for temporary files that are lost for good. It wraps tasks.ErrBadOptions.
var ErrCannotRemake error = rounds.ErrCannotRemake

// TempFiles is what a master needs from its agent to replace lost temporary files.
type TempFiles interface {
	// Missing returns the hashes of the files that their holder does not have. An error means that it did not answer.
	Missing(ctx context.Context, files []tasks.Content) ([]string, error)
	// Unsupplied returns why this node has just failed to pass a file on to a worker, or nil. It does not block.
	Unsupplied(c *tasks.Content) *tasks.Cause
	// Remake is Run.Remake for a job of any node.
	Remake(ctx context.Context, id tasks.ID, blobs []string, awaited int) (Remaking, error)
}

// Remaking is the state of some temporary files.
type Remaking struct {
	// Job is the job or task whose newest results name the files. Files that were made again may have other hashes.
	Job tasks.ID
	// Wait says why the caller must ask again later. It is nil if it can read these results now.
	Wait *tasks.Wait
	// Waits is Wait as a sentence.
	Waits string
	// Round is the number of the first round that the caller has waited for, or 0.
	Round int
}

// Remake checks temporary files that a job has made, and starts a round for the tasks whose files are lost. id is that of
// r, or of one of its tasks. Remake does not wait for the round, and any number of callers share it. awaited is
// the Round of the previous answer to this caller, or 0.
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

// remakeHost is a Master as a rounds.Host.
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
