package master

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/opaque"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/reuse"
	"github.com/scagent/scagent/tasks/wire"
)

// JobFile is a file of an earlier job. Its Name is its path in the work directory of a later task.
type JobFile = jobfiles.File

// maxJobFiles limits how many files a run can take from one earlier job, because the run's journal
// record lists them all.
const maxJobFiles = 100_000

// takeFiles gives the run the output files of an ended job. It reads the files of from, and stores
// them under id, the id by which the run's tasks refer to that job. Unless the run has ended, it
// then calls thenLocked without releasing the lock in between.
//
// It takes all files of the job, regardless of which ones the tasks select. Each retry takes them
// again.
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

// setFilesLocked gives the run the files of an earlier job, replacing any that it took from that
// job before. The caller must already hold the files.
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

// offeredSpec returns the spec of t to send to w, with the files from earlier jobs added as inputs.
func (t *task) offeredSpec() ([]byte, error) {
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
	return specOf(&what)
}

// hasTempInputs reports whether any input of t is a temporary file stored on a worker. Such inputs
// only appear in offers, never in the journal.
func hasTempInputs(t *tasks.Task) bool {
	hasHolder := func(in tasks.Input) bool { return in.Holder != "" }
	return slices.ContainsFunc(t.Inputs, hasHolder) || t.Setup != nil && slices.ContainsFunc(t.Setup.Inputs, hasHolder)
}
