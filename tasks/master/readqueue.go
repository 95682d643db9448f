package master

import (
	"github.com/scagent/scagent/tasks/master/internal/record"
	"github.com/scagent/scagent/tasks/store/journal"
)

// KeptQueue has the tasks in a journal that have not ended.
type KeptQueue = record.Queue

// ReadQueue reads the tasks that have not ended from a journal that no Master uses. It does not
// change the journal.
func ReadQueue(j journal.Reader) (KeptQueue, error) { return record.ReadQueue(j) }
