package record

import (
	"fmt"
	"slices"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Uses summarizes which registered functions the runs in a journal call, and whether there are any
// other runs.
type Uses struct {
	Functions map[string]bool // the names of the functions that runs call
	Open      map[string]bool // the functions with a run that hasn't ended
	Keyed     map[string]bool // the functions with a run that has a key
	Senders   map[string]bool // the ids of other nodes that handed over runs of functions
	HasOthers bool            // there are other kinds of runs, batches, or runs that this release can't read

	// HasForgottenKeys is true if the journal still contains keys of jobs that a user has removed.
	// Which functions those jobs called is unknown.
	HasForgottenKeys bool
}

// IsEmpty reports whether the journal has no run.
func (u *Uses) IsEmpty() bool { return len(u.Functions) == 0 && !u.HasOthers }

// Read adds the runs of a journal that no master uses.
func (u *Uses) Read(j journal.Reader) error {
	err := j.Scan(KindTrace, tasks.ID{}, func(_ tasks.ID, b []byte) error {
		var trace Trace
		if err := Decode(b, &trace); err == nil && trace.Key != "" {
			u.HasForgottenKeys = true
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("read the traces of removed jobs: %w", err)
	}

	return j.Scan(KindRun, tasks.ID{}, func(_ tasks.ID, b []byte) error {
		var rec Run
		err := Decode(b, &rec)
		s, specErr := rec.Submission()
		if err != nil || specErr != nil || s.Task.Kind != tasks.Function {
			u.HasOthers = true
			return nil
		}

		if u.Functions == nil {
			u.Functions = map[string]bool{}
		}
		if u.Open == nil {
			u.Open = map[string]bool{}
			u.Keyed = map[string]bool{}
			u.Senders = map[string]bool{}
		}

		u.Functions[s.Task.Name] = true
		if rec.Options.Key != "" {
			u.Keyed[s.Task.Name] = true
		}
		if rec.Options.From != "" {
			u.Senders[rec.Options.From] = true
		}
		if !u.Open[s.Task.Name] && isOpen(j, &rec) {
			u.Open[s.Task.Name] = true
		}
		return nil
	})
}

// isOpen reports whether a run is still waiting to start, or has a task without a result. rec must
// not be a batch.
func isOpen(j journal.Reader, rec *Run) bool {
	if rec.Stopped {
		return false
	}

	return len(rec.Tasks) == 0 || slices.ContainsFunc(rec.Tasks, func(t Task) bool {
		_, err := j.Get(KindEnd, t.ID)
		return err != nil
	})
}
