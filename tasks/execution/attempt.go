// Package execution defines what a worker and a runner tell each other about one attempt of a task.
// The runner gets an Attempt, and returns a tasks.Outcome.
package execution

import (
	"context"
	"io"
	"log/slog"
	"time"

	"github.com/scagent/scagent/tasks"
)

// Attempt describes one execution of a task to the runner, the code on the worker that executes it.
//
// An Attempt is valid until the runner returns. Returning frees the slots, so the runner must not
// return while any part of the attempt is still running. When the attempt has to stop, its context
// ends, with a *tasks.StopError as the cause. When it has to end at once, Kill is closed.
type Attempt struct {
	// Task is the task to run. ID identifies it, and Run identifies its job.
	Task  *tasks.Task
	ID    tasks.ID
	Run   tasks.ID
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
	Open func(context.Context, *tasks.Content) (io.ReadCloser, error)
	// IsPinned reports whether a blob is on this host and can't be evicted, so that it needs no further
	// disk space. It may be nil.
	IsPinned func(hash string) bool
	// HasSpace reports that the inputs fit on the disk, so that the worker downloads them all without
	// waiting for calls of Open. It may be nil.
	HasSpace func()
	// LackedSpace reports whether a full disk is the probable cause of a failure. It may be nil.
	LackedSpace func(*tasks.Outcome) bool
	// Keep moves or copies the file at path into the worker's store, and returns the Content to put
	// in the Outcome.
	Keep func(path string) (tasks.Content, error)
	// KeepTemp is like Keep, but for a file that matches Task.OutputsTemp. It is set only if the
	// task has such patterns, or if its return value stays on the worker (see package tasks/aspect/opaque).
	KeepTemp func(path string) (tasks.Content, error)
	// Leave moves the file at path into the worker's cache, as one of the changes of a failed task.
	// name is its path in the project. It is set only if the task keeps such changes.
	Leave func(path, name string) (tasks.Content, error)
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
	Entering func(tasks.Phase)
	// WatchSetup sends the output of a setup to the master until stop is called. read must return
	// the output so far, and must not modify it afterwards. WatchSetup is set whenever Preparing
	// is.
	WatchSetup func(read func() tasks.SetupLog) (stop func())
	// WatchWait registers a function that returns what the running program is waiting for, or "".
	// It is set whenever Preparing is.
	WatchWait func(read func() string)
	// Timeout is the task's time limit on this worker, or 0 for no limit.
	Timeout time.Duration
	// SetupTimeout is the setup's time limit on this worker. If it is 0, the setup gets a separate
	// limit equal to Timeout.
	SetupTimeout time.Duration
}

// Postponement describes what an attempt waits for after it has given up its slots with
// Attempt.Postpone.
type Postponement struct {
	Step  string          // shown in the task's status, as with Attempt.Preparing
	Ready <-chan struct{} // closed when the attempt should begin again
	End   func()          // called when the attempt has ended, whether or not it began again
}

// CheckpointSaver gets the copies of an attempt's checkpoint from its runner. Its methods must not be
// called concurrently.
type CheckpointSaver interface {
	// Save reads a copy of the checkpoint from r, as a tree of about size bytes. ran is the task's
	// running time up to this copy. Save returns once the worker has stored the copy, which is then
	// sent to the master. If r returns an error, nothing is kept.
	//
	// last says that the program has ended. Such a copy is sent only if the attempt doesn't
	// succeed.
	Save(ctx context.Context, r io.Reader, size int64, ran time.Duration, last bool) error
	// Report tells the master why the checkpoint can't be saved.
	Report(problem string)
}

// StreamSize is the Content.Size of a stream, whose length isn't known in advance.
const StreamSize = -1
