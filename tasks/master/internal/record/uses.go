package record

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/store/journal"
)

// Uses says what the runs in a journal are for.
type Uses struct {
	Functions map[string]bool // the names of registered functions
	HasOthers bool            // runs of other kinds, batches, and runs that this release cannot read
}

// IsEmpty reports whether the journal has no run.
func (u *Uses) IsEmpty() bool { return len(u.Functions) == 0 && !u.HasOthers }

// Read adds the runs of a journal that no master uses.
func (u *Uses) Read(j journal.Reader) error {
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
		u.Functions[s.Task.Name] = true
		return nil
	})
}
