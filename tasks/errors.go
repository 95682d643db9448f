package tasks

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// rejection is the error of a submission that was not accepted.
type rejection string

func (e rejection) Error() string        { return string(e) }
func (e rejection) Is(target error) bool { return target == ErrNeverStarted }

// Errors of submissions that were rejected, so no task was started. All except ErrUnknown match
// ErrNeverStarted.
var (
	ErrBadTask    error = rejection("invalid task")
	ErrBadTarget  error = rejection("invalid target")
	ErrBadOptions error = rejection("invalid options")
	ErrNoMatch    error = rejection("no worker matches")
	ErrFull       error = rejection("too many tasks are queued")
	ErrSealed     error = rejection("the batch is sealed and accepts no more tasks")
	ErrDraining   error = rejection("the agent is draining and accepts no new tasks")
	// ErrDuplicate: a job with the same Options.Key stands for this one. It is returned with the error.
	ErrDuplicate error = rejection("a job with this key was already submitted")
	ErrUnknown         = errors.New("no such task")
	// ErrNotKept: the task could not be written to disk.
	ErrNotKept error = rejection("the task was rejected, because it couldn't be saved to disk")
)

// Code says why a task or an attempt did not succeed.
type Code uint8

// The codes. RunError.Unwrap says after which of them a task has never started, has
// failed, or has an unknown outcome. Links carry these numbers: do not change or reuse
// any, only append.
const (
	OK            Code = 0
	Exit          Code = 1  // ended with a status other than 0
	Signalled     Code = 2  // killed by a signal that scagent did not send
	Timeout       Code = 3  // stopped because its time was up
	Cancelled     Code = 4  // stopped on request
	NotFound      Code = 5  // no such program (status 127)
	NotExecutable Code = 6  // the program may not be executed (status 126)
	Failed        Code = 7  // a function returned an error or threw an exception
	Panic         Code = 8  // a function panicked
	Refused       Code = 9  // rejected by the worker
	NeverReached  Code = 10 // no attempt was ever started
	Lost          Code = 11 // the worker was lost while it ran; outcome unknown
	NoMatch       Code = 12 // no worker matches
	NoFunction    Code = 13 // the worker has no function of that name
	BadInput      Code = 14 // the task cannot run with these arguments or files
	Internal      Code = 15 // a fault of scagent or of the machine: disk full, no memory
	Busy          Code = 16 // not started: the worker's queue is full, or its machine is out of processes, files or memory
	Draining      Code = 17 // rejected: the worker accepts no new tasks
	Poison        Code = 18 // several workers died while they ran it
	Stopped       Code = 19 // the worker was stopped while it ran an at-most-once task
	SetupFailed   Code = 20 // not started: its setup failed on the worker, or its image could not be unpacked there
)

var codeNames = []string{
	OK:            "",
	Exit:          "exit",
	Signalled:     "signal",
	Timeout:       "timeout",
	Cancelled:     "cancelled",
	NotFound:      "not_found",
	NotExecutable: "not_executable",
	Failed:        "failed",
	Panic:         "panic",
	Refused:       "refused",
	NeverReached:  "never_reached",
	Lost:          "lost",
	NoMatch:       "no_match",
	NoFunction:    "no_function",
	BadInput:      "bad_input",
	Internal:      "internal",
	Busy:          "busy",
	Draining:      "draining",
	Poison:        "poison",
	Stopped:       "worker_stopped",
	SetupFailed:   "setup_failed",
}

// String returns the stable word for the code, which the API uses.
func (c Code) String() string {
	if int(c) < len(codeNames) {
		return codeNames[c]
	}
	return fmt.Sprintf("code_%d", uint8(c))
}

// MarshalText returns the word of String.
func (c Code) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText reads the word of String. An unknown word becomes Internal.
func (c *Code) UnmarshalText(b []byte) error {
	*c = Internal
	if i := slices.Index(codeNames, string(b)); i >= 0 {
		*c = Code(i)
	}
	return nil
}

// Errors that a *RunError wraps, so that callers can distinguish the cases.
var (
	// ErrNeverStarted: the task did not run; it is safe to submit it again.
	ErrNeverStarted = errors.New("never started")
	// ErrFailed: the task ran and did not succeed.
	ErrFailed = errors.New("ran and failed")
	// ErrOutcomeUnknown: the worker was lost, or the caller stopped waiting, after the task may
	// have started.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrTimeout and ErrCancelled say why a task was stopped. A RunError wraps them in addition
	// to one of the errors above.
	ErrTimeout   = errors.New("timed out")
	ErrCancelled = errors.New("cancelled")
)

// RunError is the error of a task that failed, was cancelled or was lost.
type RunError struct {
	Task    ID
	Worker  string // name of the worker; empty if none was reached
	Attempt uint32
	Code    Code
	Exit    int    // exit status, when Code is Exit
	Text    string // one line
	// Cause is set if the caller stopped waiting: context.DeadlineExceeded,
	// context.Canceled, or the cause that the context was cancelled with.
	Cause error

	class error       // in place of the one that Code implies
	coded *CodedError // that the function has returned
}

// Error returns the task, its worker and what happened.
func (e *RunError) Error() string {
	name := "task"
	if !e.Task.IsZero() { // it was submitted
		name += " " + e.Task.String()
	}
	if e.Worker != "" {
		name += fmt.Sprintf(" on %q", e.Worker)
	}

	if e.Cause != nil {
		name += ": " + e.Cause.Error()
	}
	return name + ": " + cmp.Or(e.Text, e.Code.String())
}

// Unwrap returns ErrNeverStarted, ErrFailed or ErrOutcomeUnknown, and then
// ErrTimeout or ErrCancelled, a *CodedError and the Cause, where they apply.
func (e *RunError) Unwrap() []error {
	errs := []error{e.outcome()}

	switch e.Code {
	case Timeout:
		errs = append(errs, ErrTimeout)
	case Cancelled:
		errs = append(errs, ErrCancelled)
	}

	if e.coded != nil {
		errs = append(errs, e.coded)
	}
	if e.Cause != nil {
		errs = append(errs, e.Cause)
	}
	return errs
}

// outcome returns ErrNeverStarted, ErrFailed or ErrOutcomeUnknown.
func (e *RunError) outcome() error {
	class := ErrFailed
	switch e.Code {
	case Refused, NeverReached, NoMatch, NoFunction, Busy, Draining, SetupFailed:
		class = ErrNeverStarted
	case Lost, Poison:
		class = ErrOutcomeUnknown
	case Cancelled:
		if e.Attempt == 0 {
			class = ErrNeverStarted
		}
	}
	class = cmp.Or(e.class, class)

	// A caller that stopped waiting has not seen the end of the task.
	if e.Cause != nil && class == ErrFailed {
		return ErrOutcomeUnknown
	}
	return class
}

// Fault says what caused the failure of an attempt. The runner sets it, once for each failure.
// Failures that the worker caused do not count against the task.
type Fault uint8

// The faults. Links carry these numbers: do not change any, only append.
const (
	FaultUnknown Fault = 0 // cannot be determined, or the worker's version does not report it
	FaultTask    Fault = 1 // the task: it would fail on other workers too
	FaultWorker  Fault = 2 // the worker, after the task had begun
	FaultStart   Fault = 3 // the worker could not start the task: its first instruction has not run
	FaultStopped Fault = 4 // neither: the worker was stopped while it ran the task
	FaultFinal   Fault = 5 // the task, which reports that every retry would fail; see NoRetry
	FaultRestart Fault = 6 // none: the task stopped its worker's agent, and is done when that is back
)

var faultNames = []string{"unknown", "task", "worker", "start", "stopped", "final", "restart"}

// String names the fault.
func (f Fault) String() string { return nameOf(faultNames, uint8(f)) }

// Blame returns the fault for a failure with code c. begun says whether the task's first
// instruction had run. For a program that was killed by a signal or timed out, the fault is
// unknown: the machine may have been out of memory, or slow.
func Blame(c Code, begun bool) Fault {
	switch c {
	case Exit, Failed, Panic, BadInput:
		return FaultTask
	case NotFound, NotExecutable, Refused, NoFunction, Internal, Busy, SetupFailed:
		if begun {
			return FaultWorker
		}
		return FaultStart
	}
	return FaultUnknown
}
