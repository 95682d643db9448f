package mapcmd

import (
	"math"

	"github.com/scagent/scagent/tasks"
)

// The master enforces -halt. This command supplies the facts that only the reader of the inputs
// knows, and reports the halt to the user.

// haltOfRun returns the -halt condition to send to the master. For a foreground job it converts a
// percentage to a count, because the master would learn the total too late.
func (o *mapOptions) haltOfRun() tasks.Halt {
	if o.Detach {
		return o.Halt
	}

	halt := o.Halt.WithTotal(o.table.total)
	halt.Count = min(halt.Count, math.MaxInt32) // the largest count that tasks.ParseHalt accepts
	return halt
}

// haltMessage returns the message that -halt has stopped the job, or "" if the results so far don't
// meet its condition. The master's own message isn't enough: it comes only with cancelled tasks,
// and doesn't count the tasks that ended later.
func (m *mapper) haltMessage() string {
	failed := m.tally.Bad - m.tally.Cancelled
	if m.o.Halt.Reached(failed, failed+m.tally.Good, m.o.table.total) == "" {
		return ""
	}
	return m.o.Halt.Reached(failed, m.ended-m.neverStarted, m.o.table.total)
}

// whenDue calls f with mu held, to report a bad input. Inputs are read ahead, so with -halt it
// first waits until that input's task could have started. If the job has halted by then, it returns
// false without calling f.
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
