package tasks

import (
	"context"
	"io"
	"log/slog"
	"time"
)

// Attempt is for scagent's own use; Go functions call FromContext instead. It describes one
// execution of a task to the runner, the code on the worker that executes it.
//
// An Attempt is valid until the runner returns. Returning frees the slots, so the runner must not
// return while any part of the attempt is still running. When the attempt has to stop, its context
// ends, with a *StopError as the cause. When it has to end at once, Kill is closed.
type Attempt struct {
	// Task is the task to run. ID identifies it, and Run identifies its job.
	Task  *Task
	ID    ID
	Run   ID
	N     uint32 // the number of this attempt, from 1
	Index int    // the task's position in its job, from 0
	Slots int
	Slot  int // the number of its first slot, from 1; 0 if it has none, as for most functions

	Env         map[string]string // variables that identify its reserved resources; Task.Env overrides them
	MemoryBytes int64             // the memory reserved for it, or 0
	GPUs        []int             // the numbers of its units of the resource GPU

	// MayDecline allows the runner of a shell command to return without starting it if a program
	// that it needs is missing (see Cause.MissingProgram). The master then assigns the task again.
	MayDecline bool

	// IsLast is true if the task has no retries left.
	IsLast bool

	// SideBySide is true if other tasks of the same list may run on this worker at the same time.
	SideBySide bool

	Node             string // the worker's name
	Caller, CallerID string // the name and ID of the task's master, which is usually its submitter
	Logger           *slog.Logger

	Stdin  io.Reader // nil if standard input is closed
	Stdout io.Writer // Write blocks while the reader at the other end is slow
	Stderr io.Writer

	// Go functions have no files and cannot be killed, so the fields below, apart from the timeouts,
	// are usually nil for them. However, Open is set if the arguments are too large to be sent inside
	// the task, and both Open and Kill are set if Task.Ship is.

	// Open opens a blob that the task refers to, and downloads it first if necessary.
	Open func(context.Context, *Content) (io.ReadCloser, error)
	// IsPinned reports whether a blob is on this host and can't be evicted, so that it needs no further
	// disk space. It may be nil.
	IsPinned func(hash string) bool
	// HasSpace reports that the inputs fit on the disk, so that the worker downloads them all without
	// waiting for calls of Open. It may be nil.
	HasSpace func()
	// LackedSpace reports whether a full disk is the probable cause of a failure. It may be nil.
	LackedSpace func(*Outcome) bool
	// Keep moves or copies the file at path into the worker's store, and returns the Content to put
	// in the Outcome.
	Keep func(path string) (Content, error)
	// KeepTemp is like Keep, but for a file that matches Task.OutputsTemp. It is set only if the
	// task has such patterns, or if its return value stays on the worker (see package tasks/aspect/opaque).
	KeepTemp func(path string) (Content, error)
	// Leave moves the file at path into the worker's cache, as one of the changes of a failed task.
	// name is its path in the project. It is set only if the task keeps such changes.
	Leave func(path, name string) (Content, error)
	// Checkpoints saves the task's checkpoints. It is set only if Task.Checkpoint is.
	Checkpoints CheckpointSaver

	// Kill is closed when the attempt has to end at once.
	Kill <-chan struct{}

	// Preparing reports the step that the attempt is in before its program starts, such as "sets
	// up". The first call stops the timer for the task's timeout. A call with "" ends the
	// preparation, and restarts that timer from zero. Preparing is set only for tasks with a Setup
	// or an Image.
	//
	// The task may be moved to another worker during a step or a call of Open, so its program must
	// not be running then.
	Preparing func(step string)
	// Waiting reports that the attempt is waiting for a resource of its worker, as in "waits for
	// a free copy". This counts as a step of Preparing, but a call with "" returns to the previous
	// step. Waiting is set for programs that have blobs as inputs, or a Setup, Image, Checkpoint or
	// Project. It may be nil otherwise.
	Waiting func(step string)
	// Postpone frees the attempt's slots while it waits for something. After this call, the runner
	// must return without running anything, and is called again once Postponement.Ready is closed.
	// To keep its files cached meanwhile, it may wait for Ready before it returns. Postpone is nil
	// if Waiting is, or if the attempt can't be restarted because it reads live input.
	Postpone func(*Postponement)
	// Entering sets the Phase of the preparation steps that follow. The initial phase is
	// PhaseInputs. Entering is set whenever Preparing is.
	Entering func(Phase)
	// WatchSetup sends the output of a setup to the master until stop is called. read must return
	// the output so far, and must not modify it afterwards. WatchSetup is set whenever Preparing
	// is.
	WatchSetup func(read func() SetupLog) (stop func())
	// WatchWait registers a function that returns what the running program is waiting for, or "".
	// It is set whenever Preparing is.
	WatchWait func(read func() string)
	// Timeout is the task's time limit on this worker, or 0 for no limit.
	Timeout time.Duration
	// SetupTimeout is the setup's time limit on this worker. If it is 0, the setup gets a separate
	// limit equal to Timeout.
	SetupTimeout time.Duration
}

// Postponement is for scagent's own use. It describes what an attempt waits for after it has given
// up its slots with Attempt.Postpone.
type Postponement struct {
	Step  string          // shown in the task's status, as with Attempt.Preparing
	Ready <-chan struct{} // closed when the attempt should begin again
	End   func()          // called when the attempt has ended, whether or not it began again
}

// StopReason says why a task is stopped, and so determines which signals its process gets. Programs
// pass one to Agent.Cancel, usually StopCancel.
type StopReason uint8

// The reasons for stopping a task. Between two signals, the process gets its grace period. These
// numbers are sent over the network, so never change one; only append.
const (
	StopCancel      StopReason = 1 // cancelled on request: SIGTERM, then SIGKILL
	StopInterrupt   StopReason = 2 // Ctrl-C at the submitter: SIGINT, then SIGTERM, then SIGKILL
	StopKill        StopReason = 3 // killed on request: SIGKILL at once
	StopTimeout     StopReason = 4 // its timeout expired: same signals as StopCancel
	StopSuperfluous StopReason = 5 // another attempt finished first, or the master is gone: same signals as StopCancel
)

var stopReasonNames = []string{"unknown", "cancel", "interrupt", "kill", "timeout", "superfluous"}

// String returns the reason as a word, such as "cancel".
func (r StopReason) String() string { return nameOf(stopReasonNames, uint8(r)) }

// nameOf returns the name of an enum value. For a value that only newer versions know, it returns
// names[0].
func nameOf(names []string, value uint8) string {
	if int(value) >= len(names) {
		return names[0]
	}
	return names[value]
}

// StopError says why a running task has to stop. The worker cancels the task's context with a
// *StopError as the cause (see context.Cause).
type StopError struct {
	Reason StopReason
	After  time.Duration // the timeout that expired, if Reason is StopTimeout
}

// Error describes the reason, as in "timed out after 1s".
func (e *StopError) Error() string {
	if e.Reason == StopTimeout {
		return "timed out after " + e.After.String()
	}
	return "stopped: " + e.Reason.String()
}
