package master

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/opaque"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// JobFile is a file of an earlier job. Its Name is its path in the work directory of a later task.
type JobFile = jobfiles.File

// maxJobFiles bounds the files of a job that another takes. The record of that run lists them.
const maxJobFiles = 100_000

// takeFiles gets the files of an ended job for the run, whose tasks know it by id. Unless the run has ended, it calls
// thenLocked in the same step.
// It takes all files of that job, whichever of them the tasks select. Each retry takes them again.
func (st *start) takeFiles(ctx context.Context, id, from tasks.ID, thenLocked func()) error {
	m := st.run.m

	files, err := m.cfg.Jobs.Files(ctx, from)

	slices.SortFunc(files, func(a, b JobFile) int { return strings.Compare(a.Name, b.Name) })
	taken := jobfiles.Set{Job: id, Files: files}
	if len(files) > maxJobFiles {
		err = fmt.Errorf("%w: it produced %d files, but another job can use at most %d", tasks.ErrBadTask, len(files), maxJobFiles)
	}
	if err == nil && st.run.durable {
		err = m.syncAll(taken.Contents())
	}

	m.mu.Lock()
	defer m.mu.Unlock()

	if err == nil {
		err = ctx.Err()
	}
	if err != nil || st.run.hasEndedLocked() {
		jobfiles.EachContent([]jobfiles.Set{taken}, m.cfg.Contents.Release)
		return err
	}

	st.setFilesLocked(taken)
	thenLocked()
	return nil
}

// setFilesLocked gives the run the held files of a job, in place of any that it took from that job before.
func (st *start) setFilesLocked(taken jobfiles.Set) {
	i := -1
	if !st.Pending {
		i = slices.IndexFunc(st.Files, func(s jobfiles.Set) bool { return s.Job == taken.Job })
	}
	if i < 0 {
		st.Files = append(st.Files, taken)
		return
	}

	st.noteOpenUsesLocked()
	jobfiles.EachContent(st.Files[i:i+1], st.run.m.cfg.Contents.Release)
	st.Files[i] = taken
}

// offeredSpec returns the spec of t for its worker: with the files of earlier jobs as inputs.
func (t *task) offeredSpec(w *worker) ([]byte, error) {
	rec := t.run.startRecordLocked()
	hasJobFiles := rec != nil && len(rec.Files) > 0
	hasResultFiles := t.reuse() != nil && t.reuse().hasResultFiles
	if !hasJobFiles && !hasResultFiles && !t.hasHeldInputs() {
		return t.Spec, nil
	}

	what, err := wire.DecodeTask(t.Spec)
	if err != nil {
		return nil, err
	}

	reuse.DropResultFiles(&what)
	if err := opaque.AddHeld(&what); err != nil {
		return nil, err
	}
	if hasJobFiles {
		if err := jobfiles.AddTo(&what, rec.Files); err != nil {
			return nil, err
		}
	}
	if err := cmp.Or(reuse.CheckPresent(&what), what.Validate()); err != nil {
		return nil, err
	}

	if w.Release() < release.Six {
		shortenForOlderWorker(&what)
	}
	return specOf(&what)
}

// shortenForOlderWorker drops the times of the inputs if a task with temporary files would otherwise need compression.
func shortenForOlderWorker(t *tasks.Task) {
	if !hasTempInputs(t) || len(wire.AppendTask(nil, t)) <= tasks.MaxSpecBytes {
		return
	}
	for i := range t.Inputs {
		t.Inputs[i].ModTime = time.Time{}
	}
}

// hasTempInputs reports whether a task has inputs with a holder. Only offers have them, and no journal.
func hasTempInputs(t *tasks.Task) bool {
	hasHolder := func(in tasks.Input) bool { return in.Holder != "" }
	return slices.ContainsFunc(t.Inputs, hasHolder) || t.Setup != nil && slices.ContainsFunc(t.Setup.Inputs, hasHolder)
}
