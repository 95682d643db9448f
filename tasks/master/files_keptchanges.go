package master

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
	"github.com/scagent/scagent/tasks/wire"
)

// keptChanges tracks the size of the project changes that a run has kept from unsuccessful tasks
// (project.KeptChanges). It isn't restored after a restart.
type keptChanges struct {
	total  int64
	byTask map[tasks.ID]int64 // a later attempt's size replaces an earlier one's

	awaited map[tasks.ID]bool // cancelled tasks that are only waiting for their changes to be downloaded
}

func (r *Run) allocKeptChangesLocked() *keptChanges {
	extra := r.allocExtraLocked()
	if extra.keptChanges == nil {
		extra.keptChanges = &keptChanges{byTask: map[tasks.ID]int64{}}
	}
	return extra.keptChanges
}

// wasCancelledLocked reports whether t was cancelled, by a user or by its run's halt condition. The
// master also stops attempts of tasks that go on, and workers can't tell the difference.
func (t *task) wasCancelledLocked() bool { return t.Stop != 0 }

// keepsChanges reports whether an encoded task returns its changes to a project if it is stopped.
func keepsChanges(spec []byte) bool {
	what, err := wire.DecodeTask(spec)
	return err == nil && project.KeepsChanges(&what)
}

// mayReturnChanges reports whether the changes of a, whose task was cancelled, can still arrive
// from its disconnected worker.
func (a *attempt) mayReturnChanges() bool {
	t, w := a.t, a.worker()
	mayReconnect := w.away() && !w.expelled && !agentEnded(w.dialErr)
	return mayReconnect && a.started && t.wasCancelledLocked() && a.maySave() && keepsChanges(t.Spec)
}

// dropUnwantedChangesLocked removes the kept changes from the outcome of a stopped attempt, unless t was cancelled.
func (t *task) dropUnwantedChangesLocked(o *tasks.Outcome) {
	if o.Code == tasks.Cancelled && !t.wasCancelledLocked() {
		o.Outputs = slices.DeleteFunc(o.Outputs, project.IsKeptChanges)
		o.Temp = slices.DeleteFunc(o.Temp, project.IsKeptChanges)
	}
}

// isBackgroundFetch reports whether nobody waits for the files of an outcome, because they are only the kept changes of a
// cancelled task. Such a download must not hold up the user's next job.
func isBackgroundFetch(o *tasks.Outcome) bool {
	return o.Code == tasks.Cancelled && !project.HasResults(o.Outputs)
}

// noteAwaitedChangesLocked records that a cancelled task has stopped, and only its changes remain
// to be downloaded. It is called when the worker reports project.StoringStep.
func (t *task) noteAwaitedChangesLocked() {
	if !t.wasCancelledLocked() {
		return
	}

	kept := t.run.allocKeptChangesLocked()
	if kept.awaited == nil {
		kept.awaited = map[tasks.ID]bool{}
	}
	kept.awaited[t.ID] = true
	t.run.noticeAwaitedChangesLocked()
}

// endAwaitedChangesLocked stops waiting for the kept changes of t. It is called whenever a task of
// r ends.
func (r *Run) endAwaitedChangesLocked(t *task) {
	if kept := r.extra.keptChanges; kept != nil && len(kept.awaited) > 0 {
		delete(kept.awaited, t.ID)
		r.noticeAwaitedChangesLocked()
	}
}

// noticeAwaitedChangesLocked tells the followers if nothing is left of r but the transfer of kept changes. That can take
// seconds, and a command that was interrupted shouldn't wait for it.
func (r *Run) noticeAwaitedChangesLocked() {
	awaited := len(r.extra.keptChanges.awaited)
	if awaited == 0 || awaited != int(r.count-r.ended) {
		return
	}

	for f := range r.followers {
		if f.noticeTimer != nil {
			f.notices = append(f.notices, notice{text: "storing the changes of cancelled tasks", progress: &tasks.Progress{Code: tasks.ProgressChanges}})
			f.changed.ring()
		}
	}
}

// limitKeptChangesLocked replaces the kept changes in o with a note if they would exceed the run's
// limit, project.MaxKeptBytes. Tasks use up that limit in the order in which they finish. The
// changes of later tasks are fetched from their workers. Inline changes are small, and always stay.
func (t *task) limitKeptChangesLocked(o *tasks.Outcome) {
	i := slices.IndexFunc(o.Outputs, project.IsKeptChanges)
	if i < 0 || o.Outputs[i].Blob == "" {
		return
	}

	kept := t.run.allocKeptChangesLocked()
	kept.total -= kept.byTask[t.ID]
	delete(kept.byTask, t.ID)

	size := o.Outputs[i].Len()
	if kept.total > 0 && kept.total+size > project.MaxKeptBytes { // the worker enforces the limit for a single task
		o.Outputs[i].Content = tasks.Content{Inline: treeWithoutChanges()}
		return
	}

	kept.total += size
	kept.byTask[t.ID] = size
}

// dropKeptChanges removes the kept changes from the outcome when the download has failed, and
// reports whether it did. Inline changes need no download, and stay. Nobody asked for the kept
// changes, so they must not take space from other jobs, nor delay or replace their task's own
// failure. The worker has a copy.
func (f *outputFetch) dropKeptChanges() bool {
	i := slices.IndexFunc(f.outcome.Outputs, project.IsKeptChanges)
	if i < 0 || f.outcome.Outputs[i].Blob == "" {
		return false
	}

	eachFile(f.unsynced, f.w.m.cfg.Contents.Release)
	f.unsynced = nil
	f.outcome.Outputs[i].Content = tasks.Content{Inline: treeWithoutChanges()}
	return true
}

func treeWithoutChanges() []byte {
	return filetree.OnlyPartialNote("the task's changes weren't stored, because there wasn't enough space")
}
