package master

import (
	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/master/internal/output"
)

// A run or follower may refer to thousands of ended tasks that are no longer in Master.tasks, each
// with up to 1 MiB of output per stream. That output is therefore kept only on disk, and is read
// for one task at a time.

// minUnloadBytes is the smallest output that is removed from memory.
const minUnloadBytes = 4 << 10

// unloadOutput removes the output of t, which has ended, from memory if it is in the journal.
func (t *task) unloadOutput() {
	if t.outputOnDisk || t.result == nil {
		return
	}
	if !t.run.storesFirst || output.Bytes(t.result) < minUnloadBytes {
		return
	}

	t.outputOnDisk = true
	t.result = output.Strip(t.result)
	if t.output != nil {
		t.output.Unload()
	}
}

// resultFor returns the result in a snapshot for a client. If its output is on disk, it reads the result from there. The
// caller does not hold the lock.
func (m *Master) resultFor(a snapshot) *tasks.Result {
	if a.outputOnDisk {
		full, _, err := m.archive.Task(a.ID)
		if err != nil { // the task has been removed from the disk
			return a.Result
		}
		a.Result = full
	}

	m.historyAnswered(a.Result)
	return a.Result
}
