package tasks

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
)

// rejection is the error for a submission that was not accepted. It matches ErrNeverStarted.
type rejection string

func (e rejection) Error() string        { return string(e) }
func (e rejection) Is(target error) bool { return target == ErrNeverStarted }

// Errors for rejected requests. Test for them with errors.Is. No task was started, so all of them
// except ErrUnknown also match ErrNeverStarted.
var (
	// ErrBadTask means that the task, or a function's argument, is invalid.
	ErrBadTask error = rejection("invalid task")
	// ErrBadTarget means that the Target is invalid.
	ErrBadTarget error = rejection("invalid target")
	// ErrBadOptions means that an option is out of range, or conflicts with another one.
	ErrBadOptions error = rejection("invalid options")
	// ErrNoMatch means that too few workers matched the target within Options.WaitWorkers.
	ErrNoMatch error = rejection("no worker matches")
	// ErrFull means that the agent has too many unfinished tasks to accept more.
	ErrFull error = rejection("too many tasks are queued")
	// ErrSealed means that a task was added to a batch after Seal.
	ErrSealed error = rejection("the batch is sealed and accepts no more tasks")
	// ErrDraining means that the agent is draining, and accepts no new tasks. It corresponds to the
	// HTTP API's code "draining". This version of the agent never returns it.
	ErrDraining error = rejection("the agent is draining and accepts no new tasks")
	// ErrDuplicate means that a job with the same Options.Key already exists. That job is returned
	// along with the error.
	ErrDuplicate error = rejection("a job with this key was already submitted")
	// ErrUnknown means that no task or job has the given ID, or that it is no longer stored.
	ErrUnknown = errors.New("no such task")
	// ErrNoStatus means that Job.Status couldn't find out the job's state. The job may be fine.
	ErrNoStatus = errors.New("can't get the job's status")
	// ErrNotKept means that the task couldn't be saved to disk.
	ErrNotKept error = rejection("the task was rejected, because it couldn't be saved to disk")
)

// Code says why a task or an attempt did not succeed. It is OK after a success.
type Code uint8

// The values of Code. To find out whether the task ran, test its error against ErrNeverStarted,
// ErrFailed and ErrOutcomeUnknown. These numbers are sent over the network, so never change or
// reuse one; only append.
const (
	OK            Code = 0
	Exit          Code = 1  // the program exited with a non-zero status
	Signalled     Code = 2  // the program was killed by a signal that scagent didn't send
	Timeout       Code = 3  // stopped because its timeout expired
	Cancelled     Code = 4  // stopped on request
	NotFound      Code = 5  // the program doesn't exist (status 127)
	NotExecutable Code = 6  // the program isn't executable (status 126)
	Failed        Code = 7  // a function returned an error or threw an exception, or a program's results are incomplete
	Panic         Code = 8  // a function panicked
	Refused       Code = 9  // rejected by the worker
	NeverReached  Code = 10 // no attempt was ever started
	Lost          Code = 11 // the worker was lost while the task ran, so the outcome is unknown
	NoMatch       Code = 12 // no worker matches
	NoFunction    Code = 13 // the worker has no function of that name
	BadInput      Code = 14 // the task cannot run with these arguments or files
	Internal      Code = 15 // a fault of scagent or of the machine: disk full, no memory
	Busy          Code = 16 // not started: the worker's queue is full, or its machine is out of processes, files or memory
	Draining      Code = 17 // rejected: the worker accepts no new tasks
	Poison        Code = 18 // several workers died while they ran the task
	Stopped       Code = 19 // the worker was stopped while it ran an at-most-once task
	SetupFailed   Code = 20 // not started: the worker couldn't prepare the setup, image, mounts, repository or interpreter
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

// String returns the code as a stable word, such as "timeout", which the HTTP API also uses. For
// OK, it returns "".
func (c Code) String() string {
	if int(c) < len(codeNames) {
		return codeNames[c]
	}
	return fmt.Sprintf("code_%d", uint8(c))
}

// MarshalText encodes c as the word that String returns.
func (c Code) MarshalText() ([]byte, error) { return []byte(c.String()), nil }

// UnmarshalText decodes a word that String returns. An unknown word becomes Internal, so it never
// fails.
func (c *Code) UnmarshalText(b []byte) error {
	*c = Internal
	if i := slices.Index(codeNames, string(b)); i >= 0 {
		*c = Code(i)
	}
	return nil
}

// Errors that a *RunError wraps. Test for them with errors.Is to find out whether the task ran.
var (
	// ErrNeverStarted means that the task didn't run, so it is safe to submit it again.
	ErrNeverStarted = errors.New("never started")
	// ErrFailed means that the task ran and didn't succeed. It also covers some failures to start
	// on a worker, such as a program that is missing or isn't executable.
	ErrFailed = errors.New("ran and failed")
	// ErrOutcomeUnknown means that the task may or may not have run, because its worker was lost or
	// the caller stopped waiting.
	ErrOutcomeUnknown = errors.New("outcome unknown")
	// ErrTimeout means that the task was stopped because its timeout expired. The error also
	// matches one of the first three.
	ErrTimeout = errors.New("timed out")
	// ErrCancelled means that the task was stopped on request. The error also matches one of the
	// first three.
	ErrCancelled = errors.New("cancelled")
)

// RunError is the error for a task that failed, was cancelled or was lost. Func.Call, Job.Wait and
// Result.Err return it. It matches exactly one of ErrNeverStarted, ErrFailed and ErrOutcomeUnknown.
type RunError struct {
	// Task is the task's ID, or zero if the task was never submitted.
	Task    ID
	Worker  string // the worker's name; empty if none was reached
	Attempt uint32
	Code    Code
	Exit    int    // the exit status, if Code is Exit
	Text    string // what went wrong, in one line
	// Cause is set if the caller stopped waiting. It is context.DeadlineExceeded, context.Canceled,
	// or the cause that the context was cancelled with.
	Cause error

	class error       // overrides the error that outcome derives from Code
	coded *CodedError // set if the function returned an error from Coded
}

// Error returns a message with the task, its worker and what happened.
func (e *RunError) Error() string {
	name := "task"
	if !e.Task.IsZero() { // the task was submitted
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

// Unwrap returns the errors that e matches. The first is ErrNeverStarted, ErrFailed or
// ErrOutcomeUnknown. Where they apply, it is followed by ErrTimeout or ErrCancelled, a *CodedError,
// and e.Cause.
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

// Fault is set only by scagent. It says whether the task or the worker is to blame for a failed
// attempt. The runner usually sets it, and the worker may fill it in or correct it. After FaultStart
// or FaultStopped, the task can usually start again without using up a retry.
type Fault uint8

// The values of Fault. These numbers are sent over the network, so never change one; only append.
const (
	FaultUnknown Fault = 0 // can't be determined
	FaultTask    Fault = 1 // the task is to blame, and would fail on other workers too
	FaultWorker  Fault = 2 // the worker failed after the task had started
	FaultStart   Fault = 3 // the worker couldn't start the task, so none of it has run
	FaultStopped Fault = 4 // nobody is to blame: the worker was stopped while it ran the task
	FaultFinal   Fault = 5 // the task must not be retried, for example because it used NoRetry
	FaultRestart Fault = 6 // not a failure: the task restarted its worker's agent, and is done when the agent is back
)

var faultNames = []string{"unknown", "task", "worker", "start", "stopped", "final", "restart"}

// String returns the fault as a word, such as "worker".
func (f Fault) String() string { return nameOf(faultNames, uint8(f)) }
