package master

import "github.com/scagent/scagent/tasks"

// runKind says how a run gets its tasks, and what a restart of the agent leaves of it. It is derived from the
// options of the run, so the journal does not store it.
type runKind uint8

const (
	// memoryRun has all its tasks from one submission. A restart loses it.
	memoryRun runKind = iota
	// durableRun has all its tasks from one submission. It continues after a restart.
	durableRun
	// memoryBatch gains tasks over time. A restart loses it.
	memoryBatch
	// attendedBatch is in the journal, but ends with its client or this agent. Its results survive a restart.
	attendedBatch
	// detachedBatch needs no client, and continues after a restart. Its tasks wait in the journal, and its results
	// are read from there.
	detachedBatch
)

// kindOfSubmission returns the kind of a run that is not a batch.
func kindOfSubmission(durable bool) runKind {
	if durable {
		return durableRun
	}
	return memoryRun
}

// kindOfBatch returns the kind of a batch.
func kindOfBatch(options *tasks.Options, durable bool) runKind {
	switch {
	case !durable:
		return memoryBatch
	case options.Detached:
		return detachedBatch
	}
	return attendedBatch
}

// isBatch reports whether the run gains tasks over time. Run.batch is set then.
func (k runKind) isBatch() bool { return k == memoryBatch || k.isDurableBatch() }

// isDurableBatch reports whether the journal has the tasks of the run in blocks. Batch.stored is set then.
func (k runKind) isDurableBatch() bool { return k == attendedBatch || k == detachedBatch }

// isDurable reports whether the run is in the journal, or is being written.
func (k runKind) isDurable() bool { return k == durableRun || k.isDurableBatch() }

// resumes reports whether the run continues after a restart of this agent.
func (k runKind) resumes() bool { return k == durableRun || k == detachedBatch }
