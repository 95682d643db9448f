package retention

import (
	"time"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// notePause is the minimum time between two journal writes that note a removal from a run for the
// same reason. A run may lose a million files, one at a time.
const notePause = time.Minute

// RestoreNote adds a note that was read from the journal at startup.
func (s *Store) RestoreNote(run tasks.ID, note record.Note) { s.notes[run] = note }

// Note returns the note of a run, which may be zero.
func (s *Store) Note(run tasks.ID) record.Note { return s.notes[run] }

func (s *Store) setNote(run tasks.ID, note record.Note) {
	s.notes[run] = note
	s.cfg.Journal.Write(func(error) {}, journal.Record{Kind: record.KindNote, ID: run, Value: record.Encode(&note)})
}

// NoteRemoval records when and why some of a stored run's files, values or output were removed.
func (s *Store) NoteRemoval(run tasks.ID, why tasks.RemovalReason) {
	note := s.notes[run]
	if last := note.Removal; last != nil && last.Reason == why && time.Since(last.At) < notePause {
		return
	}

	note.Removal = &tasks.Removal{At: time.Now(), Reason: why}
	s.setNote(run, note)
}

// LastRemoval returns the most recent removal of files, values or output from the job that run
// belongs to, or nil if there was none.
func (s *Store) LastRemoval(run tasks.ID) (last *tasks.Removal) {
	for _, id := range s.RunsOf(run) {
		if r := s.notes[id].Removal; r != nil && (last == nil || r.At.After(last.At)) {
			last = r
		}
	}
	return last
}

// NoteRead records that a client has read the values and the output of an ended run. This doesn't
// shorten the time for which the run is kept.
func (s *Store) NoteRead(run tasks.ID) {
	note := s.notes[run]
	if e := s.FindEnded(run); e != nil && e.HasOutput && !note.IsRead {
		note.IsRead = true
		s.setNote(run, note)
	}
}

// Unread reports whether e's job has files or output that its owner hasn't received yet.
func (s *Store) Unread(e *Item) (files, output bool) {
	for _, run := range s.itemsOfJob(e) {
		note := s.notes[run.ID]
		isUnfetched := run.Unfetched && !run.Spare && !note.IsStripped

		files = files || isUnfetched || s.awaitsOwner(run)
		output = output || run.HasOutput && !note.IsRead
	}
	return files, output
}
