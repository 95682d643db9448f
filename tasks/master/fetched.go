package master

import (
	"context"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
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
		keptFor = j.id
	}
	if !keptFor.IsZero() {
		j.setSpare(!isOpen)
	}
	return keptFor, nil
}

// hasStoredOutputs reports whether DropFiles would remove any file of an ended job.
func (j *Job) hasStoredOutputs() bool {
	j.m.mu.Lock()
	defer j.m.mu.Unlock()

	return slices.ContainsFunc(j.rounds, func(r *round) bool {
		e := j.m.retention.byID[r.id]
		return e != nil && e.outputBytes() > 0
	})
}

// setSpare sets retainedItem.spare for all runs of the job.
func (j *Job) setSpare(spare bool) {
	j.m.mu.Lock()
	defer j.m.mu.Unlock()

	for _, r := range j.rounds {
		if e := j.m.retention.byID[r.id]; e != nil {
			e.spare = spare
		}
	}
}

// outputBytes returns the size of the stored files that the tasks of the item made.
func (e *retainedItem) outputBytes() (n int64) {
	for _, files := range e.files {
		for _, f := range files {
			if !f.Input {
				n += f.Size
			}
		}
	}
	return n
}

// isSpare reports whether the outputs of an item may give way. They stay while its job is retried.
func (s *retention) isSpare(e *retainedItem) bool {
	j := s.m.retried[e.id]
	isRetrying := j != nil && len(j.ended) < len(j.runs)
	return e.spare && !isRetrying
}

// dropSpareLocked removes fetched files, the oldest first, if that ends a shortage. It reports whether it did.
func (rm *room) dropSpareLocked(short journal.Shortage) bool {
	s := &rm.m.retention
	if !rm.mayRemoveLocked(short) {
		return false
	}

	var spare []*retainedItem
	var bytes int64
	for _, e := range slices.Concat(s.good.items, s.failed.items) {
		if bytes < short.Bytes && s.isSpare(e) {
			spare = append(spare, e)
			bytes += e.outputBytes()
		}
	}
	if bytes == 0 || bytes+s.removableBytes(short.MinValueBytes) < short.Bytes {
		return false
	}

	var ids []tasks.ID
	for _, e := range spare {
		e.spare = false
		s.fetched(e)
		ids = append(ids, e.id)
	}
	rm.removedAt = time.Now()
	s.cfg.log().Warn("tasks: removed fetched files, because the disk is full", "bytes", bytes, "ids", firstIDs(ids))
	return true
}
