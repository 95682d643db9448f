package master

import (
	"errors"
	"fmt"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/aspect/outputs"
	"github.com/scagent/scagent/tasks/master/internal/retention"
)

// DropFiles removes the files that an ended task or all tasks of an ended run made.
// The rest of the results stays. It may be called again.
func (m *Master) DropFiles(id tasks.ID) error { return m.disposeOfFiles(id, retention.Removed) }

// FilesDelivered notes that a client has downloaded the files of id, which is r or another run or
// task of its job. It is like DropFiles, except that the files are kept until their space is
// needed. toOwner says whether the client is the job's owner.
func (r *Run) FilesDelivered(id tasks.ID, toOwner bool) error {
	switch {
	case r.m.cfg.Journal == noJournal{}: // nobody else will read them from a temporary agent
		return r.m.DropFiles(id)
	case toOwner:
		return r.m.disposeOfFiles(id, retention.DeliveredToOwner)
	}
	return r.m.disposeOfFiles(id, retention.DeliveredToOther)
}

func (m *Master) disposeOfFiles(id tasks.ID, fate retention.Fate) error {
	defer m.keepRoomForJobs()

	err := m.releaseFiles(id, fate)
	if errors.Is(err, tasks.ErrUnknown) { // the retention does not index a run without files
		_, err = m.Run(id)
	}
	return err
}

func (m *Master) releaseFiles(id tasks.ID, fate retention.Fate) error {
	m.mu.Lock()
	defer m.mu.Unlock()

	switch r := m.store.run(id); {
	case r == nil:
	case !r.hasEndedLocked():
		return filesInUse("run", id)
	case r.form == memoryForm: // the retention has an item for each task
		for _, t := range r.tasks {
			m.retention.DisposeAgain(t.ID, fate)
			m.retention.ReleaseFiles(t.ID, t.ID, fate)
		}
		return nil
	}

	m.releaseResultLocked(id)
	m.retention.DisposeAgain(id, fate)

	switch e := m.retention.Item(id); {
	case e == nil:
	case !e.Durable: // a task that isn't in the journal, and may no longer be in memory
		m.retention.ReleaseFiles(id, id, fate)
		return nil
	case e.EndedAt == 0:
		return filesInUse("run", id)
	default:
		m.retention.Fetched(e, fate)
		return nil
	}

	t := m.tasks[id]
	if t == nil { // the task may have left memory before its run
		m.mu.Unlock()
		r, _, err := m.archive.Task(id)
		m.mu.Lock()
		if err != nil {
			return err
		}

		run := m.store.run(r.Run)
		if run == nil || r.Index >= len(run.tasks) {
			m.retention.ReleaseFiles(r.Run, id, fate)
			return nil
		}
		t = run.tasks[r.Index]
	}

	if !t.state().Final() {
		return filesInUse("task", id)
	}
	t.run.ledger.releaseFiles(t, fate)
	return nil
}

// filesInUse returns the error of DropFiles for a run or task that has not ended.
func filesInUse(noun string, id tasks.ID) error {
	return fmt.Errorf("%w: can't remove the files of %s %s until it has ended", tasks.ErrBadOptions, noun, id)
}

// filesGone reports whether the files that t made were delivered or removed.
func (t *task) filesGone() bool { return t.extra != nil && t.extra.filesFetched }

// setValueLoader sets r.Load if a function's return value is stored as a file.
func (m *Master) setValueLoader(r *tasks.Result) {
	if c := outputs.ValueContent(&r.Outcome, r.Kind); c != nil {
		c := *c
		r.Load = func() ([]byte, error) { return m.cfg.Contents.Load(&c) }
	}
}
