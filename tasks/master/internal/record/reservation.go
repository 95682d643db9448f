package record

import "github.com/scagent/scagent/tasks"

// Reservation records a batch's first attempts in advance. Any task up to Last may have been sent
// to any of the Workers without having its own Attempt record. A Reservation is ignored while
// Run.AllRecorded is set.
type Reservation struct {
	Last    tasks.ID
	Workers []Open
}
