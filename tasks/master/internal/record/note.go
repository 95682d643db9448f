package record

import (
	"time"

	"github.com/scagent/scagent/tasks"
)

// Note says what has happened to the results of a run.
type Note struct {
	Removal    *tasks.Removal `codec:",omitempty"` // the last one of bulk
	IsStripped bool           `codec:",omitempty"` // its other records hold no files, not even inputs
	IsRead     bool           `codec:",omitempty"` // a client has had its values and output
}

// Trace is what stays of a removed job, so that its name means no older one.
type Trace struct {
	Name, Owner, From string

	Removal tasks.Removal
	Clock   time.Duration // the time by master.Config.Clock of the removal

	// Only a successful job that was forgotten has these.
	Key      string        `codec:",omitempty"`
	KeyUntil time.Duration `codec:",omitempty"` // as Clock
	OnlyTask *tasks.ID     `codec:",omitempty"` // nil: it had several
}
