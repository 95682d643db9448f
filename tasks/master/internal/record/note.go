package record

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// Note says what has happened to the results of a run.
type Note struct {
	Removal    *tasks.Removal `codec:",omitempty"` // the most recent removal of its files, values or output
	IsStripped bool           `codec:",omitempty"` // its files were all removed, including inputs
	IsRead     bool           `codec:",omitempty"` // a client has read its values and output

	LacksInputs bool `codec:",omitempty"` // its inputs were removed, but its outputs may remain
}

// Trace is what remains of a removed job. It keeps the job's name from resolving to an older job.
type Trace struct {
	Name, Owner, From string

	Removal tasks.Removal
	Clock   time.Duration // when the job was removed, by master.Config.Clock

	// These fields are set only for a successful job that a user removed.
	Key      string        `codec:",omitempty"`
	KeyUntil time.Duration `codec:",omitempty"` // when Key expires, by master.Config.Clock
	OnlyTask *tasks.ID     `codec:",omitempty"` // nil if the job had several tasks
}
