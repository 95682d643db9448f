package record

import "github.com/scagent/scagent/tasks"

// Reservation records first attempts ahead. Each task of the batch up to Last may be at any of the Workers, without a
// record of its own. It has no meaning while Run.AllRecorded is set.
type Reservation struct {
	Last    tasks.ID
	Workers []Open
}
