// Package archive reads the tasks and runs of a master from its journal, and lists them together with those in memory.
//
// It changes nothing. Any goroutine may call its methods. Those that ask Memory, which are Task and List, must be called
// without the master's lock.
package archive

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Memory has what the journal does not say. Its methods take the master's lock.
type Memory interface {
	// Unended returns the state of a task that has no end in the journal, and is not in memory.
	Unended(tasks.ID) (*tasks.Result, error)

	// Pager returns a function for the pages of one list. That returns the tasks in memory which a query selects.
	Pager() func(Query) []*tasks.Result

	// Unloaded returns the blocks whose tasks wait in the journal.
	Unloaded(OwnerFilter) []record.Span

	// SetLoader sets r.Load if the value of a function is in a file.
	SetLoader(r *tasks.Result)
}

// Archive reads one journal.
type Archive struct {
	journal journal.Reader
	memory  Memory
	last    atomic.Pointer[cachedBlock]
}

// New returns the Archive of a master.
func New(j journal.Reader, m Memory) *Archive { return &Archive{journal: j, memory: m} }

// ErrNoSubmission is the error for a run that the journal lacks.
var ErrNoSubmission = errors.New("its submission is not in the journal")

// Unknown maps a missing record to ErrUnknown.
func Unknown(err error) error {
	if errors.Is(err, journal.ErrNone) {
		return tasks.ErrUnknown
	}
	return err
}

// Task reads a task from the journal. For an ended task of a block, number says how many tasks of its run ended before.
func (ar *Archive) Task(id tasks.ID) (r *tasks.Result, number uint32, err error) {
	b, err := ar.journal.Get(record.KindEnd, id)
	switch {
	case errors.Is(err, journal.ErrNone):
		r, err = ar.memory.Unended(id)
	case err != nil:
	case len(b) == 0 || b[0] != record.StoredVersion:
		r, _, err = record.DecodeEnd(id, b)
	default:
		if r, number, err = record.DecodeStoredEnd(id, b); err == nil {
			err = ar.Complete(r)
		}
	}

	if err == nil {
		ar.memory.SetLoader(r)
	}
	return r, number, err
}

// Submission reads the submission of a run.
func (ar *Archive) Submission(id tasks.ID) (*record.Run, error) {
	rec, err := record.Read[record.Run](ar.journal, record.KindRun, id)
	if errors.Is(err, journal.ErrNone) {
		return nil, ErrNoSubmission
	}
	if err != nil {
		return nil, fmt.Errorf("job %s: %w", id, err)
	}
	return rec, nil
}

// Change returns the sum of the changes of a durable run, also of one that has ended.
func (ar *Archive) Change(run tasks.ID) (record.Change, error) {
	c, err := record.Read[record.Change](ar.journal, record.KindChange, run)
	if errors.Is(err, journal.ErrNone) {
		return record.Change{}, nil
	}
	if err != nil {
		return record.Change{}, fmt.Errorf("the change of job %s: %w", run, err)
	}
	return *c, nil
}

// SetupLogs reads the output of the setups of a run.
func (ar *Archive) SetupLogs(run tasks.ID) ([]tasks.SetupLog, error) {
	stored, err := record.Read[[]tasks.SetupLog](ar.journal, record.KindSetupLogs, run)
	switch {
	case errors.Is(err, journal.ErrNone):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("output of the setups of job %s: %w", run, err)
	}

	for i, log := range *stored {
		if log.State == tasks.SetupStateRunning {
			(*stored)[i].State = tasks.SetupStateStopped
		}
	}
	return *stored, nil
}

// PastOutput reads the worker and the output of an attempt that did not count. It returns nil if the journal lacks them.
func (ar *Archive) PastOutput(id tasks.ID, n uint32) (*tasks.Result, error) {
	kept, err := record.Read[[]record.PastOutput](ar.journal, record.KindPastOutputs, id)
	switch {
	case errors.Is(err, journal.ErrNone):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("output of the earlier attempts of task %s: %w", id, err)
	}

	for _, p := range *kept {
		if p.N == n {
			return p.Result(), nil
		}
	}
	return nil, nil
}
