package mapcmd

import (
	"math"

	"github.com/scagent/scagent/tasks"
)

// The master halts a run. This command gives it the facts that only the reader of the inputs has, and reports the halt.

// haltOfRun returns the condition of -halt for the master. The master of a followed run gets the last input too late to
// compute a share, so it gets a number.
func (o *mapOptions) haltOfRun() tasks.Halt {
	if o.Detach {
		return o.Halt
	}

	halt := o.Halt.WithTotal(o.table.total)
	halt.Count = min(halt.Count, math.MaxInt32) // the most that tasks.ParseHalt reads
	return halt
}

// haltCountsFailures reports whether the master must know of inputs that failed before they had a task.
func (o *mapOptions) haltCountsFailures() bool { return o.Halt.What == "fail" || o.Halt.What == "done" }

// haltMessage returns the line about the halt, or "" if the results so far show none. The master's own text is not
// enough: only cancelled tasks have it, and it lacks the tasks that ended later.
func (m *mapper) haltMessage() string {
	failed := m.tally.Bad - m.tally.Cancelled
	if m.o.Halt.Reached(failed, failed+m.tally.Good, m.o.table.total) == "" {
		return ""
	}
	return m.o.Halt.Reached(failed, m.ended-m.neverStarted, m.o.table.total)
}

// whenDue is whenNotFull for the report of a bad input. Inputs are read ahead, so it waits until the task of the input
// could have started. It does not call f if the run has halted by then.
func (m *mapper) whenDue(f func()) (more bool) {
	m.mu.Lock()
	for m.o.Halt.What != "" && !m.handsOver && len(m.openJobs) >= m.o.limit() && m.feeding.Err() == nil {
		m.progress.Wait()
	}
	halted := m.haltMessage() != ""
	m.mu.Unlock()

	if halted {
		return false
	}
	return m.whenNotFull(f)
}
