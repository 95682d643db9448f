// Package archive reads a master's tasks and runs from its journal, and lists them together with
// the tasks that are in memory.
//
// The package only reads, and its methods are safe for concurrent use. Task and List call Memory,
// which takes the master's lock, so the caller must not hold that lock.
package archive

import (
	"errors"
	"fmt"
	"sync/atomic"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Memory gives an Archive the state that exists only in the master's memory. Its methods take the
// master's lock.
type Memory interface {
	// Unended returns the state of a task that has no result in the journal and isn't loaded into
	// memory.
	Unended(tasks.ID) (*tasks.Result, error)

	// Pager returns a function to call for each page of one listing. That function returns the
	// in-memory tasks that match a query.
	Pager() func(Query) []*tasks.Result

	// Unloaded returns the id ranges of the blocks whose tasks are still waiting in the journal and
	// haven't been loaded into memory.
	Unloaded(OwnerFilter) []record.Span

	// SetLoader sets r.Load if the function's return value is stored in a file.
	SetLoader(r *tasks.Result)

	// KeyOf returns the key of a run, which the results in the journal don't contain.
	KeyOf(run tasks.ID) string

	// QuickLabel returns the label of a task if that is known without reading the task.
	QuickLabel(task tasks.ID) (l Label, isKnown bool)
}

// Archive reads tasks and runs from one master's journal.
type Archive struct {
	journal journal.Reader
	memory  Memory
	last    atomic.Pointer[cachedBlock]
}

// New returns an Archive that reads from j and asks m for anything that isn't stored there.
func New(j journal.Reader, m Memory) *Archive { return &Archive{journal: j, memory: m} }

// ErrNoSubmission is returned when the journal has no record of a run.
var ErrNoSubmission = errors.New("its submission is not in the journal")

// Unknown converts journal.ErrNone to tasks.ErrUnknown. It returns other errors unchanged.
func Unknown(err error) error {
	if errors.Is(err, journal.ErrNone) {
		return tasks.ErrUnknown
	}
	return err
}

// Task reads a task's state or result from the journal. If the task belongs to a block of a stored
// batch and has ended, number is how many tasks of its run ended before it.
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
		r.Key = ar.memory.KeyOf(r.Run)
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

// Change returns the combined changes that were made to a durable run after its submission. It also
// works after the run has ended.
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

// SetupLogs reads the output of a run's setup commands. A setup that was stored as running is
// reported as stopped.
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

// PastOutput reads the worker and the output of attempt n, an earlier attempt that didn't produce
// the task's result. It returns nil if they aren't in the journal.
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
