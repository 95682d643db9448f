package retention

import (
	"maps"
	"slices"
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/master/internal/retention/rules"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Fate says what happens to files that their item no longer needs.
type Fate uint8

const (
	Removed Fate = iota
	DeliveredToOwner
	DeliveredToOther
)

// Dispose takes over a task's held files, and either removes them or tracks them as delivered,
// depending on fate. For a task that isn't in the journal, pass the task's id as run.
func (s *Store) Dispose(run, task tasks.ID, files []record.File, fate Fate) {
	if fate == Removed {
		s.discard(files)
		if run != task {
			s.NoteRemoval(run, tasks.RemovedOnRequest)
		}
		return
	}
	s.addDelivery(task, &record.Delivery{Run: run, Files: files, ByOther: fate == DeliveredToOther})
}

// DisposeAgain applies fate to the already delivered files of a task or a run.
func (s *Store) DisposeAgain(id tasks.ID, fate Fate) {
	for _, d := range s.delivered.filesOf(id) {
		switch {
		case fate == DeliveredToOther, s.delivered.byTask[d.deliveryKey] != d:
		case fate == Removed, len(d.files) == 0:
			s.removeAndNote(d, tasks.RemovedOnRequest)
		case d.class == rules.OthersFiles:
			s.delivered.forget(d)
			s.Dispose(d.run, d.task, d.files, fate)
		}
	}
}

// ReleaseFiles takes the output files of the task id out of an item, and applies fate to them. It
// does nothing if there are none.
func (s *Store) ReleaseFiles(item, id tasks.ID, fate Fate) {
	e := s.byID[item]
	if e == nil {
		return
	}

	made := s.takeOutputs(e, id)
	if len(made) == 0 {
		return
	}

	s.Dispose(item, id, made, fate)

	e.Unfetched = e.Unfetched && len(e.Tasks) != 1

	switch {
	case e.Blocks != nil:
		s.cfg.Journal.Write(func(error) {}, record.ForFiles(id, e.Files[id]))
	case e.Durable:
		s.RecordFetched(id, 0)
	}

	if e.Project != nil && fate == DeliveredToOwner {
		s.supersede(e)
	}
}

// takeOutputs removes a task's output files from e and returns them. The task's inputs stay in e.
func (s *Store) takeOutputs(e *Item, id tasks.ID) (made []record.File) {
	var inputs []record.File
	for _, f := range e.Files[id] {
		if f.Input {
			inputs = append(inputs, f)
			continue
		}

		made = append(made, f)
		if s.open[e] {
			e.Bytes -= f.Size
		} else {
			s.Charge(e, -f.Size)
		}
	}

	delete(e.Files, id)
	if len(inputs) > 0 {
		e.Files[id] = inputs
	}
	return made
}

// Fetched releases the output files of all tasks of an ended run, as ReleaseFiles does for one
// task. If the run was waiting to be fetched, its age is reset to zero, so that there is time to
// retry its failed tasks.
func (s *Store) Fetched(e *Item, fate Fate) {
	awaitsOwner := e.Unfetched && fate == DeliveredToOther
	if e.Unfetched {
		e.Unfetched = false
		e.EndedAt = max(1, s.cfg.Clock.Now())
		i := slices.Index(s.ended, e)
		s.ended = append(slices.Delete(s.ended, i, i+1), e)
	}

	for _, id := range slices.SortedFunc(maps.Keys(e.Files), tasks.ID.Compare) { // the journal is fastest in this order
		s.ReleaseFiles(e.ID, id, fate)
	}
	if awaitsOwner {
		s.Dispose(e.ID, e.ID, nil, fate)
	}

	if fate != DeliveredToOther {
		s.NoteRead(e.ID)
	}
	e.isFetched = true
	s.RecordFetched(e.ID, e.EndedAt)
}

// RecordFetched writes to the journal that the files of a task or a run were released from their
// item, so that the agent doesn't look for them after a restart. For a run, from is the reading of
// Config.Clock from which its age is measured.
func (s *Store) RecordFetched(id tasks.ID, from time.Duration) {
	s.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindFetched, ID: id, Value: record.Encode(from)})
}
