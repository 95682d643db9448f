package master

import (
	"bytes"
	"io"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/internal/carried"
	"github.com/scagent/scagent/tasks/internal/wording"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/release"
	"github.com/scagent/scagent/tasks/store/tree"
)

// Workers before release 7 don't track the names of the result files in a checkpoint. The master
// does it for them: it adds the names to their copies, and checks that a successful attempt has
// produced those files.

// adaptCheckpoint adjusts an offered checkpoint to the release of w. If w is too old to track the
// names of result files, the master records them.
func (t *task) adaptCheckpoint(offered *tasks.Checkpoint, w *worker) {
	cs := &t.run.m.checkpoints
	c := cs.byTask[t.ID]
	if c == nil {
		return
	}

	isOlder := w.Info.Known && !w.Release().Has(release.NamedResults)
	if !isOlder || len(offered.From) == 0 {
		if c.Untracked[w.ID] != nil {
			delete(c.Untracked, w.ID)
			cs.write(c, func(error) {})
		}
		return
	}

	if c.Untracked == nil {
		c.Untracked = map[string]*record.UntrackedFiles{}
	}
	c.Untracked[w.ID] = untrackedBy(w.Release(), offered)
	cs.write(c, func(error) {})

	for _, saved := range offered.From {
		if saved.Results != nil { // release 6 would drop results whose work digest differs
			saved.Results.Work = offered.Work
		}
	}
}

// untrackedBy returns the names of the result files in the best offered copy that a worker can't
// track. older is that worker's release.
func untrackedBy(older release.Number, offered *tasks.Checkpoint) *record.UntrackedFiles {
	r := offered.From[0].Results
	switch {
	case r == nil:
		return &record.UntrackedFiles{}
	case !older.Has(release.CarriedResults):
		return &record.UntrackedFiles{Lost: carried.Union(r.Lost, carried.Files(r))}
	case r.Work != offered.Work:
		return &record.UntrackedFiles{Lost: r.Lost, Outdated: carried.Files(r)}
	}
	return &record.UntrackedFiles{Lost: r.Lost, Outdated: r.Outdated}
}

// withUntracked returns the results that a worker reported, plus the file names that the master
// tracks on its behalf. reported may be nil.
func (c *checkpoint) withUntracked(reported *tasks.CheckpointResults, worker string) *tasks.CheckpointResults {
	untracked := c.Untracked[worker]
	if untracked == nil {
		return reported
	}

	r := tasks.CheckpointResults{LacksFiles: true}
	if reported != nil {
		r = *reported
	}

	carried.AddLost(&r, untracked.Lost)
	r.Outdated = untracked.Outdated
	return &r
}

// hasPartedFromResults reports whether a copy contains the task's state but has lost its results.
// Release 6 sends such copies when a cancellation interrupts the collection of a successful task's
// files. a may be nil.
func (a *attempt) hasPartedFromResults(reported tasks.CheckpointCopy) bool {
	isCancelled := a != nil && a.t.Stop != 0
	return isCancelled && reported.Results == nil && a.worker().Release() == release.Six
}

// untrackedFiles returns the file names that the master tracks on behalf of the worker of a. It
// returns none unless o is a success.
func (a *attempt) untrackedFiles(o *tasks.Outcome) record.UntrackedFiles {
	c := a.t.run.m.checkpoints.byTask[a.t.ID]
	if c == nil || o.Code != tasks.OK || c.Untracked[a.worker().ID] == nil {
		return record.UntrackedFiles{}
	}
	return *c.Untracked[a.worker().ID]
}

// noteOmissionOfOlderWorker adds a note to a successful outcome if an older worker has left out
// earlier results. A newer worker would have carried them over, or added the note itself.
func (a *attempt) noteOmissionOfOlderWorker(o *tasks.Outcome) {
	c := a.t.run.m.checkpoints.byTask[a.t.ID]
	if c == nil || len(c.Copies) == 0 || o.Code != tasks.OK {
		return
	}

	if a.worker().Release().Has(release.CarriedResults) {
		wording.AddOmission(o, &tasks.CheckpointResults{Outdated: a.untrackedFiles(o).Outdated})
		return
	}

	if hasPredecessor := a.number > 1 || len(c.Tasks) > 1 || a.t.run.Options.Resumes; hasPredecessor {
		wording.AddOmission(o, nil)
	}
}

// failIfFilesAreLost turns a success into a failure unless it has recreated all files in f.lost. It
// is called after the download.
func (f *outputFetch) failIfFilesAreLost() {
	if f.lost.IsEmpty() {
		return
	}

	made := map[string]bool{}
	for _, file := range slices.Concat(f.outcome.Outputs, f.outcome.Temp) {
		made[file.Name] = true
		if file.Mode == tasks.TreeMode {
			f.w.m.addNamesInTree(made, &file.Content)
		}
	}

	carried.Fail(&f.outcome, carried.Except(f.lost, func(name string) bool { return made[name] }))
}

// addNamesInTree adds the names of the entries in the packed tree c to names. It stops silently at
// a read error.
func (m *Master) addNamesInTree(names map[string]bool, c *tasks.Content) {
	var packed io.Reader = bytes.NewReader(c.Inline)
	if c.Blob != "" {
		blob, err := m.openBlob(c)
		if err != nil {
			return
		}
		defer blob.Close()

		packed = blob
	}

	for r := tree.NewReader(packed); ; {
		e, _, err := r.Next()
		if err != nil {
			return
		}
		names[e.Name] = true
	}
}
