package master

import (
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/wire"
)

// A task that makes its temporary files again may write other bytes. All results of a later job rest on one version of
// these files: the first success, or a checkpoint, decides which. A task with another version fails.
//
// Each result stores its versions, and a run reads them whenever it takes files. So the record of the run, which may be
// large, is only written for a use that excludes files which the run has already.

// JobFileVersion identifies the temporary files that one run of a task has made.
type JobFileVersion = jobfiles.Version

// VersionOfTemp returns the JobFile.Version for a task with some temporary files. task is its id in the first round.
func VersionOfTemp(task tasks.ID, temp []tasks.Input) *JobFileVersion {
	return jobfiles.VersionOf(task, temp)
}

// BasisOfFiles returns the JobFile.Basis for a result with a tasks.Outcome.TempUsed.
func BasisOfFiles(used []byte) string { return jobfiles.BasisOf(used) }

// takesTempLocked reports whether r has files of a job with temporary files.
func (r *Run) takesTempLocked() bool {
	rec := r.startRecordLocked()
	return rec != nil && jobfiles.HaveVersions(rec.Files)
}

func (t *task) jobInputs() []tasks.JobInput {
	what, _ := wire.DecodeTask(t.Spec) // after an error, the task fails when it is offered
	return what.JobInputs
}

// versionsOf returns the versions that an attempt of t has got, or will get.
func (t *task) versionsOf(attempt uint32) []jobfiles.Version {
	st := t.run.extra.start
	if versions, found := st.Usage.Offered(t.ID, attempt); found {
		return versions
	}
	return jobfiles.SelectedVersions(t.jobInputs(), st.Files)
}

// checkVersions returns the failure of an attempt of t whose files do not belong to the other results of the job, or nil.
func (t *task) checkVersions(attempt uint32) *tasks.Outcome {
	if !t.run.takesTempLocked() {
		return nil
	}

	st := t.run.extra.start
	versions := t.versionsOf(attempt)
	i := st.Usage.IndexOfConflict(versions)
	if i < 0 {
		return nil
	}

	input := "an input"
	for job, f := range jobfiles.Selected(t.jobInputs(), st.Files) {
		if f.Version != nil && f.Version.Maker == versions[i].Maker {
			input = fmt.Sprintf("%.200q of %s", f.Name, job.Short())
			break
		}
	}

	return &tasks.Outcome{
		Code:  tasks.BadInput,
		Fault: tasks.FaultTask,
		Text: input + " was lost and recreated with different contents, " +
			"but this job or one of its inputs used the other version; hint: resubmit the jobs that depend on it",
		Cause: &tasks.Cause{Code: tasks.CauseTempChanged},
	}
}

// commitVersions binds the job to the versions of a successful attempt. If it has used others, o becomes a failure.
func (a *attempt) commitVersions(o *tasks.Outcome) {
	t := a.t
	if o.Code != tasks.OK || !t.run.takesTempLocked() {
		return
	}

	if failure := t.checkVersions(a.number); failure != nil {
		o.Code = failure.Code
		o.Fault = failure.Fault
		o.Text = failure.Text
		o.Cause = failure.Cause
		o.Temp = nil
		o.TempDirs = nil
		return
	}
	t.run.useVersionsLocked(t.versionsOf(a.number))
}

// usedVersions returns the TempUsed for the result of t.
func (t *task) usedVersions(r *tasks.Result) string {
	if !t.run.takesTempLocked() {
		return ""
	}
	if r.State != tasks.StateDone && !t.hasCheckpointCopy() {
		return ""
	}

	versions := t.versionsOf(r.Attempt)
	t.run.useVersionsLocked(versions)
	return jobfiles.EncodeVersions(t.run.extra.start.Usage.InPlaceOf(versions))
}

func (t *task) hasCheckpointCopy() bool {
	c := t.run.m.checkpoints.byTask[t.ID]
	return c != nil && len(c.Copies) > 0
}

// useVersionsLocked notes a use in all open runs of the job of r.
func (r *Run) useVersionsLocked(versions []jobfiles.Version) {
	r.extra.start.useLocked(versions)

	for _, id := range r.m.retention.RunsOf(r.id) {
		if other := r.m.store.run(id); other != nil && other.startRecordLocked() != nil {
			other.extra.start.useLocked(versions)
		}
	}
}

func (st *start) useLocked(versions []jobfiles.Version) {
	if st.run.hasEndedLocked() {
		return
	}
	if excludes := st.Usage.Add(versions, st.Files); excludes {
		st.saveLocked()
	}
}

// noteOpenUsesLocked remembers the versions of open attempts and of checkpoints, before the run takes other files.
func (st *start) noteOpenUsesLocked() {
	for _, t := range st.run.tasksLocked() {
		if t.hasEnded() {
			continue
		}

		if t.hasCheckpointCopy() {
			st.run.useVersionsLocked(t.versionsOf(t.attempt))
		}

		last := uint32(0)
		for a := range t.attempts {
			last = max(last, a.number)
		}
		if _, isNoted := st.Usage.Offered(t.ID, last); last > 0 && !isNoted {
			st.Usage.Earlier = append(st.Usage.Earlier, jobfiles.Offer{Task: t.ID, Attempt: last, Versions: t.versionsOf(last)})
		}
	}
}

// loadUses reads the versions that the job has used in other rounds, or before a restart.
func (st *start) loadUses() error {
	r := st.run

	r.m.mu.Lock()
	isNeeded := r.durable && r.takesTempLocked()
	r.m.mu.Unlock()
	if !isNeeded {
		return nil
	}

	j, err := r.wholeJob()
	if err != nil {
		return err
	}

	used := map[jobfiles.Version]bool{}
	err = j.view.TempUsed(r.Options, func(encoded string) {
		for _, v := range jobfiles.DecodeVersions(encoded) {
			used[v] = true
		}
	})
	if err != nil {
		return fmt.Errorf("read the earlier results of its job: %w", err)
	}

	r.m.mu.Lock()
	defer r.m.mu.Unlock()

	st.useLocked(slices.Collect(maps.Keys(used)))
	return nil
}
