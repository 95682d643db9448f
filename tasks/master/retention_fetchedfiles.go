package master

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// KeepFetched decides whether files must be kept even though a client has downloaded them. id is
// the id of r or of one of its tasks.
//
// It returns the job that may still need the files: one that uses them and hasn't succeeded or, if
// id is the id of r, r's own job if that was unsuccessful. For a single task, it doesn't check
// whether the job that uses the files has succeeded. If it returns the zero ID, the caller may drop
// the files.
//
// Files that are only kept for a possible retry are removed when the disk is full, because the
// client has a copy.
func (r *Run) KeepFetched(ctx context.Context, id tasks.ID) (keptFor tasks.ID, err error) {
	m := r.m
	isTask := id != r.id
	if isTask && !m.consumers.exist() {
		return keptFor, nil
	}

	j, err := r.wholeJob()
	if err != nil {
		return keptFor, err
	}

	// A client that asks about a single task has many more to download, so don't make it wait for
	// other nodes.
	consumers := m.consumers.of(j)
	if isTask {
		if len(consumers) > 0 {
			keptFor = consumers[0]
		}
		return keptFor, nil
	}

	s, err := j.Summary()
	if err != nil || s.Open() || !j.hasStoredOutputs() {
		return keptFor, err
	}

	keptFor, isOpen := m.consumers.unsuccessful(ctx, consumers)
	if !s.Succeeded() {
		keptFor = j.view.ID()
	}
	if !keptFor.IsZero() {
		j.setSpare(!isOpen)
	}
	return keptFor, nil
}

// hasStoredOutputs reports whether DropFiles would remove any file of an ended job.
func (j *Job) hasStoredOutputs() bool {
	m := j.First().m
	m.mu.Lock()
	defer m.mu.Unlock()

	return slices.ContainsFunc(j.runs, func(r *Run) bool {
		e := m.retention.Item(r.id)
		return e != nil && e.OutputBytes() > 0
	})
}

// setSpare sets retention.Item.Spare for all runs of the job. Spare outputs may be removed when the
// disk is full.
func (j *Job) setSpare(spare bool) {
	m := j.First().m
	m.mu.Lock()
	defer m.mu.Unlock()

	for _, r := range j.runs {
		if e := m.retention.Item(r.id); e != nil {
			e.Spare = spare
			m.retention.NoteRead(e.ID)
		}
	}
}
