package worker

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/project"
	"github.com/scagent/scagent/tasks/store/versions"
)

// VersionStore removes the old versions of projects from the worker's cache. Its methods must return
// quickly. blob.Cache implements it.
type VersionStore interface {
	NoteVersion(versions.Job)
	DropSuperseded(versions.Job)
}

// versionOf returns the version of a project that an attempt leaves in the cache. It returns nil if
// the attempt doesn't replace the earlier versions: a task of a list uses only some of its job's
// files, and a task that didn't start may not have downloaded them.
func (a *attempt) versionOf(o *tasks.Outcome) *versions.Job {
	hasRun := o.Code == tasks.OK || o.Code == tasks.Exit || len(o.Outputs) > 0
	if a.terms.Batch || !hasRun {
		return nil
	}
	return project.VersionOf(a.task, o.Started)
}

// dropOldVersionsLocked drops the blobs that only earlier jobs of a's project have used. It is called
// once the master has stored a's results, and has reported their hashes. The next job's download
// needs only the newest version as its base.
func (w *Worker) dropOldVersionsLocked(a *attempt) {
	if a.version == nil || w.cfg.Versions == nil {
		return
	}

	for _, c := range a.files {
		project.AddOutput(a.version, c)
	}
	w.cfg.Versions.NoteVersion(*a.version)
	w.cfg.Versions.DropSuperseded(*a.version)
}
