package record

import (
	"time"

	"github.com/scagent/scagent/tasks/schedule"
)

// LimitStart records that an attempt started under a named rate limit. The record is removed once
// the start no longer counts against the rate.
type LimitStart struct {
	Name string
	At   schedule.Stamp

	// N and Per are the largest count and the longest period among the rates with this name. They
	// determine how long the record is needed.
	N   int
	Per time.Duration
}
