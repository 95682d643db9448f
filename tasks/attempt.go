package tasks

import (
	"context"
	"io"
	"log/slog"
	"time"
)

// Attempt is one try at a task, as its runner gets it. It is valid until the
// runner returns. The runner must not return while anything of the attempt still
// runs, because its return frees the slots.
//
// When the attempt has to stop, its context ends, with a *StopError as the cause.
// When it has to end at once, Kill is closed.
type Attempt struct {
	Task  *Task
	ID    ID
	Run   ID
	N     uint32 // number of the attempt, from 1
	Index int    // position in the run, from 0
	Slots int
	Slot  int // the number of its first slot, from 1; 0 without a slot, and for most functions

	Env         map[string]string // variables that name its resources; the task's own replace them
	MemoryBytes int64             // that are reserved for it; 0: none

	// MayDecline lets the runner of a shell line return it unstarted if a program is missing, see Cause.MissingProgram.
	// The master then offers the task again.
	MayDecline bool

	Node             string // name of the worker
	Caller, CallerID string // name and id of the node that submitted the task
	Logger           *slog.Logger

	Stdin  io.Reader // nil: closed
	Stdout io.Writer // a Write blocks while the reader at the other end is slow
	Stderr io.Writer

	// Functions have no files and cannot be killed, so the fields below are nil for them. There are two
	// exceptions: Open is set if the arguments are too large to travel inside the task, and Task.Ship sets Open and Kill.

	// Open opens content that the task names by hash, and downloads it if necessary.
	Open func(context.Context, *Content) (io.ReadCloser, error)
	// Keep moves or copies the named file into the worker's store, and returns the content
	// for the outcome.
	Keep func(path string) (Content, error)
	// KeepTemp is Keep for a file of Task.OutputsTemp. It is set only for such tasks.
	KeepTemp func(path string) (Content, error)
	// Checkpoints is set only for tasks with a Checkpoint.
	Checkpoints CheckpointSaver

	Kill <-chan struct{}

	// Preparing reports what the attempt waits for before its program starts, such as "sets up". The first
	// call halts the clock of the task's timeout. A call with "" ends the preparation, and starts that
	// clock again from zero. Preparing is set only for tasks with a Setup or an Image.
	//
	// The task may move to another worker during a step or a call of Open, so its program must not run then.
	Preparing func(step string)
	// Waiting reports that the attempt waits for room on its worker, such as "waits for disk space", and "" ends that. It is a step
	// as for Preparing, but the step before it continues afterwards. Waiting is set for tasks with files, and may be nil otherwise.
	Waiting func(step string)
	// Postpone frees the attempt's slots while it waits for something. After this call the runner must return without running
	// anything, and it is called again when the postponement is ready. To keep its files cached meanwhile, it may wait for
	// Ready before it returns. Postpone is nil if the attempt cannot begin again, as with live input.
	Postpone func(*Postponement)
	// Entering names the phase of the steps that follow; the first is PhaseInputs. It is set with Preparing.
	Entering func(Phase)
	// WatchSetup shows the output of a setup to the master, until stop is called. read returns the output so far,
	// which must not change afterwards. WatchSetup is set with Preparing.
	WatchSetup func(read func() SetupLog) (stop func())
	// WatchWait names the function that says what the running program waits for, or "". It is set with Preparing.
	WatchWait func(read func() string)
	// Timeout is the time limit of the task on this worker. 0: none.
	Timeout time.Duration
	// SetupTimeout is the time limit of its setup on this worker. 0: the setup has Timeout for itself.
	SetupTimeout time.Duration
}

// Postponement is something that an attempt waits for, see Attempt.Postpone.
type Postponement struct {
	Step  string          // for the status, as in Attempt.Preparing
	Ready <-chan struct{} // closed when the attempt should begin again
	End   func()          // called when the attempt has ended, whether or not it began again

	// ForSpace is true if the attempt waits for disk space, and false if it waits for the path of its project.
	ForSpace bool
}

// StopReason says why an attempt is stopped, which decides how.
type StopReason uint8

// The reasons. Links carry these numbers: do not change any, only append.
const (
	StopCancel      StopReason = 1 // on request: SIGTERM, grace, SIGKILL
	StopInterrupt   StopReason = 2 // ^C at the submitter: SIGINT, grace, SIGTERM, grace, SIGKILL
	StopKill        StopReason = 3 // at once: SIGKILL
	StopTimeout     StopReason = 4 // its timeout ran out: as StopCancel
	StopSuperfluous StopReason = 5 // another attempt has ended the task, or its master is gone: as StopCancel
)

var stopReasonNames = []string{"unknown", "cancel", "interrupt", "kill", "timeout", "superfluous"}

// String names the reason.
func (r StopReason) String() string { return nameOf(stopReasonNames, uint8(r)) }

// nameOf returns the name of an enum's value, and the first name for a value that only later
// versions have.
func nameOf(names []string, value uint8) string {
	if int(value) >= len(names) {
		return names[0]
	}
	return names[value]
}

// StopError is the cause of the context of an attempt that has to stop.
type StopError struct {
	Reason StopReason
	After  time.Duration // for StopTimeout: the timeout that ran out
}

// Error returns the reason.
func (e *StopError) Error() string {
	if e.Reason == StopTimeout {
		return "timed out after " + e.After.String()
	}
	return "stopped: " + e.Reason.String()
}
