package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/carried"
	"github.com/scagent/scagent/tasks/wire"
)

// withCheckpoint returns spec with the saved copies added, from which an attempt of t on w should
// continue.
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
		saved.Results = carried.Without(saved.Results, cs.cfg.Contents.Gone)
		copies = append(copies, saved.Plain())
	}

	if len(copies) == 0 {
		t.noteCheckpointProblem("its copies are gone from the disk of " + t.run.m.hostName() + ", so the task started from the beginning")
	}
	return copies
}

// verifyCheckpoint checks the saved copies of t against their hashes, in the background. It is
// called when an attempt couldn't start, because normally only the receiver of a blob verifies it.
// The store removes damaged blobs, so later offers leave them out.
func (t *task) verifyCheckpoint() {
	m := t.run.m
	c := m.checkpoints.byTask[t.ID]
	if c == nil || m.closed {
		return
	}

	copies := slices.Clone(c.Copies)
	m.wg.Go(func() {
		for _, saved := range copies {
			saved.EachBlob(func(blob *tasks.Content) {
				if f, err := m.openBlob(blob); err == nil {
					f.Close()
				}
			})
		}
	})
}

// nameRemedyForLostResults appends the retry command to a worker's message about lost results. The
// worker can't give this advice, because only the master knows that it removes the checkpoint (see
// taskEnded).
func (t *task) nameRemedyForLostResults(o *tasks.Outcome) {
	if o.Cause.Is(tasks.CauseResultsLost) && t.run.durable {
		o.Text += " with: scagent retry " + t.run.m.retention.RunsOf(t.run.id)[0].Short()
	}
}

// checkpointGivesWay frees disk space for the output files of a successful task by removing its
// checkpoint, and reports whether it did. It only does so if the checkpoint contains results. Those
// may be as large as the output files, and would otherwise never be removed. The checkpoint stays
// if the files would still not fit, because the task may yet be cancelled or lose its worker.
func (f *outputFetch) checkpointGivesWay(files demand) bool {
	m := f.w.m
	defer m.cfg.Contents.Settle()

	missing := m.room.shortage(files).Bytes

	m.mu.Lock()
	defer m.mu.Unlock()

	if f.outcome.Code != tasks.OK || !f.isWantedLocked() {
		return false
	}

	c := m.checkpoints.byTask[f.t.ID]
	hasResults := c != nil && len(c.Copies) > 0 && len(c.Copies[0].Results.Blobs()) > 0
	if !hasResults || c.bytes() < missing {
		return false
	}

	m.checkpoints.remove(c)
	return true
}
