package filetimes

import (
	"bufio"
	"bytes"
	"encoding/gob"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// Store is the directory in which the Record of one project is kept. It isn't safe for concurrent use.
//
// The file "times" has the Record as of the last Plan, in gob. Each task appends an event to "times.log" when it begins
// and ends, which costs little however large the project is. Each event is a gob stream of its own.
type Store string

type event struct {
	Began   int64 // see Job.Began
	End     int64 // 0: the task begins
	Results map[string]Result

	Outdates bool // the event is from NoteOutdated, and has no other fields
}

func (s Store) recordPath() string { return filepath.Join(string(s), "times") }

func (s Store) logPath() string { return filepath.Join(string(s), "times.log") }

// Load returns the record, with the events since it was saved. It returns an empty record if there is none or if
// it is damaged.
func (s Store) Load(now time.Time) *Record {
	r := &Record{}
	if data, err := os.ReadFile(s.recordPath()); err == nil {
		if err := gob.NewDecoder(bytes.NewReader(data)).Decode(r); err != nil {
			r = &Record{}
		}
	}

	log, err := os.Open(s.logPath())
	if err != nil {
		return r
	}
	defer log.Close()

	running := map[int64]int{}
	for reader := bufio.NewReader(log); ; {
		var e event
		if err := gob.NewDecoder(reader).Decode(&e); err != nil {
			break
		}

		switch {
		case e.Outdates:
			r.IsOutdated = true
		case e.End == 0:
			running[e.Began]++
		default:
			running[e.Began]--
			r.NoteEnd(e.Began, e.End, e.Results)
		}
	}

	// These tasks are still running, or their agent was killed at some unknown time.
	for began, n := range running {
		if n > 0 {
			r.NoteEnd(began, now.UnixNano(), nil)
		}
	}
	return r
}

// Save replaces the stored record with r, and clears the event log. It doesn't sync, because the
// caches that r describes aren't synced either.
func (s Store) Save(r *Record) error {
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(r); err != nil {
		return fmt.Errorf("encode file times: %w", err)
	}

	temporary := s.recordPath() + ".new"
	err := os.WriteFile(temporary, data.Bytes(), 0o600)
	if err == nil {
		err = os.Rename(temporary, s.recordPath())
	}
	if err != nil {
		os.Remove(temporary)
		return fmt.Errorf("save file times: %w", err)
	}

	if err := os.Remove(s.logPath()); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("save file times: %w", err)
	}
	return nil
}

// NoteBegin records that a task of a job begins.
func (s Store) NoteBegin(jobBegan int64) error { return s.append(event{Began: jobBegan}) }

// NoteEnd records that a task of a job has ended, with the files that it returns.
func (s Store) NoteEnd(jobBegan int64, end time.Time, results map[string]Result) error {
	return s.append(event{Began: jobBegan, End: end.UnixNano(), Results: results})
}

// NoteOutdated records that the build products don't match the uploaded files, although none was edited.
func (s Store) NoteOutdated() error { return s.append(event{Outdates: true}) }

func (s Store) append(e event) error {
	var data bytes.Buffer
	if err := gob.NewEncoder(&data).Encode(e); err != nil {
		return fmt.Errorf("encode file times: %w", err)
	}

	log, err := os.OpenFile(s.logPath(), os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	if err != nil {
		return fmt.Errorf("record file times: %w", err)
	}

	_, err = log.Write(data.Bytes())
	if err = errors.Join(err, log.Close()); err != nil {
		return fmt.Errorf("record file times: %w", err)
	}
	return nil
}
