package master

import (
	"fmt"
	"maps"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/jobfiles"
	"github.com/scagent/scagent/tasks/wire"
)

// A task that recreates its temporary files may produce different bytes. All results of a later job
// must be based on a single version of those files. The first success or checkpoint decides which,
// and a task that gets another version fails.
//
// Each result stores the versions that it used, and a run reads them whenever it takes files. The
// run's own record may be large, so it is only rewritten when a use rules out files that the run
// already has.

// JobFileVersion identifies the temporary files that one run of a task has made.
type JobFileVersion = jobfiles.Version

// VersionOfTemp returns the JobFile.Version for the temporary files temp that a task created. task
// is its id in the job's first run.
func VersionOfTemp(task tasks.ID, temp []tasks.Input) *JobFileVersion {
	return jobfiles.VersionOf(task, temp)
}

// BasisOfFiles returns the JobFile.Basis for a result, given its tasks.Outcome.TempUsed.
func BasisOfFiles(used []byte) string { return jobfiles.BasisOf(used) }

// takesTempLocked reports whether r uses the files of a job that created temporary files.
func (r *Run) takesTempLocked() bool {
	rec := r.startRecordLocked()
	return rec != nil && jobfiles.HaveVersions(rec.Files)
}

func (t *task) jobInputs() []tasks.JobInput {
	what, _ := wire.DecodeTask(t.Spec) // after an error, the task fails when it is offered
	return what.JobInputs
}

// versionsOf returns the versions of temporary files that the given attempt of t received, or will
// receive.
func (t *task) versionsOf(attempt uint32) []jobfiles.Version {
	st := t.run.extra.start
	if versions, found := st.Usage.Offered(t.ID, attempt); found {
		return versions
	}
	return jobfiles.SelectedVersions(t.jobInputs(), st.Files)
}

// checkVersions returns a failure if an attempt of t uses different versions of temporary files
// than the job's other results. Otherwise it returns nil.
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

// commitVersions ties the job to the versions of temporary files that a successful attempt used. If
// the job is already tied to other versions, it turns o into a failure.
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

// useVersionsLocked records in all open runs of r's job that these versions have been used.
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

// noteOpenUsesLocked records which versions the open attempts and checkpoints use. Call it before
// the run's files are replaced.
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
