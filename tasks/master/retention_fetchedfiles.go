package master

import (
	"context"
	"slices"

	"github.com/scagent/scagent/tasks"
)

// KeepFetched decides whether files must stay although a client has fetched them. id is that of r, or of one of its tasks.
// It returns the unsuccessful job for which they stay: one that takes them, or for the id of r also its own job. After the
// zero ID, the caller may drop the files.
//
// Files that stay only for a possible retry give way on a full disk, because the client has a copy.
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

	// The client of a task has many more to fetch, and must not wait for other nodes.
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

// setSpare sets retention.Item.spare for all runs of the job.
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
