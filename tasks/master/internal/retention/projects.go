package retention

import (
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/versions"
)

// This file keeps the versions of a project from piling up when a user builds it again and again.

// keptFailures is how many of a project's failed foreground jobs keep their inputs for a retry.
const keptFailures = 3

// Versions removes the old versions of projects from the cache. blob.Cache implements it, and
// describes the methods.
type Versions interface {
	NoteVersion(versions.Job)
	EndUploads(hashes []string)
	DropSuperseded(versions.Job)
	EvictWhenUnused(names []string)
}

// ProjectJob describes a run that has a single task, with a project.
type ProjectJob struct {
	versions.Job

	// Name is the job's name. Users refer to a named job later, so only a job with the same name
	// supersedes its results.
	Name string
	// HasKey is true if a repeated submission returns this job's results, which therefore stay.
	HasKey bool
	// KeepsFiles is true if later jobs take nothing from it, because it is detached, or has temporary
	// files or checkpoints.
	KeepsFiles bool
}

// ProjectJobEnded is called after Add, for an item with a Project.
func (s *Store) ProjectJobEnded(e *Item) {
	j := &e.Project.Job
	if v := s.cfg.Versions; v != nil {
		v.NoteVersion(*j)
		v.EndUploads(j.Inputs)
	}
	j.Inputs = nil
	j.Outputs = nil

	switch {
	case e.HasFailed:
		s.dropInputsOfOldFailures(j.Project)
		s.dropFromCache(e)
	case e.OutputBytes() == 0: // no receipt will come
		s.supersede(e)
	}
}

// supersede removes the files that only the earlier, delivered jobs of e's project have used. It is
// called when e's own results have been delivered.
func (s *Store) supersede(e *Item) {
	consumed := s.consumed()

	for _, old := range s.ended {
		if !s.isDisposable(old, e.Project.Project) || !e.Project.replaces(old.Project) {
			continue
		}

		d := s.delivered.byTask[deliveryKey{task: old.Tasks[0]}]
		if d != nil && d.class == rules.OwnersFiles && !old.hasClient && !old.isAmong(consumed) {
			s.removeAndNote(d, tasks.RemovedForNewerJob)
		}
	}

	s.dropFromCache(e)
}

func (j *ProjectJob) replaces(old *ProjectJob) bool {
	return old.SentAt.Before(j.SentAt) && !old.HasKey && (old.Name == "" || old.Name == j.Name)
}

// isDisposable reports whether e is a job of the project whose files later jobs may take away. A job
// that was retried is kept like a detached one.
func (s *Store) isDisposable(e *Item, project string) bool {
	return e.Project != nil && e.Project.Project == project && !e.Project.KeepsFiles && !s.IsRetried(e.ID)
}

// consumed returns the ids of the jobs and tasks whose files another job uses or has used. Their
// results aren't superseded, because one build often serves several later jobs.
func (s *Store) consumed() map[tasks.ID]int {
	ids := map[tasks.ID]int{}
	for id := range s.cfg.Owner.Producers {
		ids[id]++
	}

	for _, e := range s.ended {
		for _, id := range e.Producers {
			ids[id]++
		}
	}
	return ids
}

func (s *Store) dropFromCache(e *Item) {
	if v := s.cfg.Versions; v != nil {
		v.DropSuperseded(e.Project.Job)
	}
}

// dropInputsOfOldFailures removes the inputs of all but the last keptFailures failed jobs of a project.
// Their outputs stay, because those are changes that haven't been applied.
func (s *Store) dropInputsOfOldFailures(project string) {
	isInput := func(f record.File) bool { return f.Input }

	failures := 0
	for _, e := range slices.Backward(s.ended) {
		if !e.HasFailed || !s.isDisposable(e, project) || !slices.ContainsFunc(e.Files[e.Tasks[0]], isInput) {
			continue
		}

		failures++
		if failures > keptFailures {
			s.dropInputs(e)
		}
	}
}

func (s *Store) dropInputs(e *Item) {
	before := e.Bytes
	s.discard(e.TakeInputs())
	s.size.Bytes -= before - e.Bytes

	s.NoteRemoval(e.ID, tasks.RemovedForNewerFailures)
	note := s.notes[e.ID]
	note.LacksInputs = true
	s.setNote(e.ID, note)
}

// TakeInputs removes the inputs from e, and returns them.
func (e *Item) TakeInputs() (inputs []record.File) {
	for id, files := range e.Files {
		var made []record.File
		for _, f := range files {
			if f.Input {
				inputs = append(inputs, f)
				e.Bytes -= f.Size
			} else {
				made = append(made, f)
			}
		}

		e.Files[id] = made
		if len(made) == 0 {
			delete(e.Files, id)
		}
	}
	return inputs
}
