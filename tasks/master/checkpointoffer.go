package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/wire"
)

// withCheckpoint returns the spec for an attempt of t, with the copies from which it continues.
func (t *task) withCheckpoint(spec []byte) ([]byte, error) {
	if !wire.HasCheckpoint(spec) {
		return spec, nil
	}

	what, err := wire.DecodeTask(spec)
	if err != nil {
		return nil, err
	}

	what.Checkpoint.From = t.offeredCopies()
	what.Checkpoint.Work = workDigest(spec, anyUser)
	if t.reuse() != nil {
		what.Checkpoint.Work = t.wholeReuseKey().String()
	}
	return specOf(&what)
}

func (t *task) offeredCopies() (copies []tasks.CheckpointCopy) {
	cs := &t.run.m.checkpoints
	c := cs.byTask[t.ID]
	if c == nil || len(c.Copies) == 0 {
		return nil
	}

	for _, saved := range cs.usable(c) {
		if slices.ContainsFunc(saved.Results.Parts(), cs.cfg.Contents.Gone) {
			saved.Results = nil
		}
		copies = append(copies, saved.Plain())
	}

	if len(copies) == 0 {
		t.noteCheckpointProblem("its copies are gone from the disk of " + t.run.m.hostName() + ", so the task has started from the beginning")
	}
	return copies
}

// noteOmissionOfOlderWorker adds to a success what a newer worker would have carried over.
func (a *attempt) noteOmissionOfOlderWorker(o *tasks.Outcome) {
	c := a.t.run.m.checkpoints.byTask[a.t.ID]
	if c == nil || len(c.Copies) == 0 || o.Code != tasks.OK || a.worker().Release() >= release.Six {
		return
	}

	if hasPredecessor := a.number > 1 || len(c.Tasks) > 1 || a.t.run.Options.Resumes; hasPredecessor {
		wording.AddOmission(o, nil)
	}
}

// checkpointGivesWay removes the checkpoint of a success whose files lack room, if it has results. These may take as much
// space as the files, and would never go.
func (f *outputFetch) checkpointGivesWay() bool {
	m := f.w.m
	defer m.cfg.Contents.Settle()

	m.mu.Lock()
	defer m.mu.Unlock()

	c := m.checkpoints.byTask[f.t.ID]
	hasResults := c != nil && len(c.Copies) > 0 && len(c.Copies[0].Results.Parts()) > 0
	if !hasResults || f.outcome.Code != tasks.OK || !f.isWantedLocked() {
		return false
	}

	m.checkpoints.remove(c)
	return true
}
