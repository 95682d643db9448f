package master

import (
	"cmp"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/filetree"
)

// This file tells the retention which runs are versions of a project, so that later ones can
// supersede them.

// newProjectJob describes a run whose only task is what. It returns nil if the task uses no version
// of a project.
func newProjectJob(what *tasks.Task, o *tasks.Options, began time.Time) *retention.ProjectJob {
	version := project.VersionOf(what, began)
	if version == nil {
		return nil
	}

	j := &retention.ProjectJob{Job: *version, Name: o.Name, HasKey: o.Key != ""}
	j.KeepsFiles = o.Detached || len(what.OutputsTemp) > 0 || what.Checkpoint != nil
	return j
}

// noteProjectLocked remembers the project of a task of r until r ends.
func (r *Run) noteProjectLocked(what *tasks.Task, queuedAt time.Time) {
	if what.Project != nil && r.durable && !r.FromInputs() {
		r.allocExtraLocked().project = newProjectJob(what, r.Options, queuedAt)
	}
}

// noteTreesLocked remembers the input directories of a task of r that will stay in the cache, so
// that forgetting the job can remove them. The tasks of a job share these.
func (r *Run) noteTreesLocked(what *tasks.Task) {
	for _, tree := range []*tasks.Content{what.Tree, cmp.Or(what.Setup, &tasks.Setup{}).Tree} {
		if tree != nil && filetree.IsTreeName(tree.Blob) && !slices.Contains(r.allocExtraLocked().trees, tree.Blob) {
			r.extra.trees = append(r.extra.trees, tree.Blob)
		}
	}
}

// endedProjectJobLocked returns the Item.Project of a run that has just ended, or nil.
func (r *Run) endedProjectJobLocked() *retention.ProjectJob {
	if r.extra == nil || r.extra.project == nil || len(r.tasks) != 1 {
		return nil
	}

	j := r.extra.project
	j.KeepsFiles = j.KeepsFiles || r.isDetachedLocked()
	for _, f := range storedOutputs(r.tasks[0].result) {
		project.AddOutput(&j.Job, f.Content)
	}
	return j
}

// restoreProjectJob sets the Project of an ended run's item, if the run has had files.
func (rs *restore) restoreProjectJob(e *retention.Item, rec *record.Run) {
	if len(rec.Tasks) != 1 || !e.HadFiles {
		return
	}

	s, err := rec.Submission()
	if err != nil {
		return
	}

	s.Options.Detached = s.Options.Detached || rs.changes[e.ID].Detached
	if e.Project = newProjectJob(&s.Task, &s.Options, rec.QueuedAt.Time()); e.Project != nil {
		e.Project.Inputs = nil // the blob store has its own list
	}
}

func (m *itemOwner) Producers(yield func(tasks.ID) bool) {
	for _, producers := range m.consumers.own {
		for _, id := range producers {
			if !yield(id) {
				return
			}
		}
	}

	for id := range m.consumers.foreign {
		if !yield(id) {
			return
		}
	}
}
