package process

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"syscall"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/exec/errno"
	"github.com/scagent/scagent/tasks/execution"
	"github.com/scagent/scagent/tasks/store/taskerr"
	"github.com/scagent/scagent/tasks/syntax/phrase"
)

// Outcome returns the outcome of an attempt that ran this one program. ctx is the
// context that Run was given.
func (ex *Exit) Outcome(ctx context.Context) tasks.Outcome {
	out := tasks.Outcome{
		Signal:      ex.Signal,
		Started:     ex.Started,
		Finished:    ex.Finished,
		User:        ex.User,
		System:      ex.System,
		MaxRSS:      ex.MaxRSS,
		Cost:        CostOfPeak(ex.PeakBytes),
		StdoutBytes: ex.StdoutBytes,
		StderrBytes: ex.StderrBytes,
	}

	switch {
	case ex.Stopped != 0:
		out.Code, out.Text = stopped(ctx, ex.Stopped)
		if ex.NotStarted {
			out.Text += " before it started"
		}
	case ex.Signal != "":
		out.Code = tasks.Signalled
		out.Text = "killed by " + ex.Signal
	case ex.Status != 0:
		out.Code = tasks.Exit
		out.Exit = ex.Status
		out.Text = fmt.Sprintf("exit status %d", ex.Status)
	case len(ex.Left) > 0:
		out.Text = phrase.KilledText + strings.Join(ex.Left, ", ") +
			"; hint: to keep a process running, start it with a service manager such as systemd-run"
		out.Cause = &tasks.Cause{Code: tasks.CauseLeftProcesses}
	}

	if ex.OutOfMemory != "" {
		out.Text = phrase.OutOfMemoryText + ex.OutOfMemory
		out.Cause = &tasks.Cause{Code: tasks.CauseOutOfMemory}
	}

	out.Fault = execution.Blame(out.Code, true)
	if ex.OutputCut {
		NoteCutOutput(&out)
	}
	return out
}

// NoteCutOutput records in out that the attempt's output was cut off at Limits.Output. A successful
// outcome becomes a failure.
func NoteCutOutput(out *tasks.Outcome) {
	if out.Code == tasks.OK {
		// A reader of the output must not believe that it is complete.
		out.Code = tasks.Failed
		out.Fault = tasks.FaultTask
	}
	out.Text = strings.TrimPrefix(out.Text+"; note: the output was cut off at this worker's limit", "; note: ")
}

// Outcome returns the outcome of an attempt whose program could not be started.
func (e *Error) Outcome() tasks.Outcome {
	return blamed(tasks.Outcome{Code: e.Code, Exit: e.Status(), Text: e.Text, Fault: e.Fault, Cause: e.Cause})
}

// Failure returns the outcome of an attempt that failed with err before its program ran. If an
// error in err's chain has an Outcome method, that method supplies the outcome. Otherwise the
// attempt is reported as stopped if ctx has ended, and with the code Internal if it hasn't.
func Failure(ctx context.Context, err error) tasks.Outcome {
	var own interface{ Outcome() tasks.Outcome }
	out := tasks.Outcome{Code: tasks.Internal, Text: err.Error()}
	if errors.As(err, &own) {
		out = own.Outcome()
	} else if ctx.Err() != nil {
		out.Code, out.Text = stopped(ctx, Reason(ctx))
	}

	isFull := errno.DiskFull(err) || errors.Is(err, taskerr.ErrStoreFull)
	if isFull && out.Cause == nil {
		out.Cause = &tasks.Cause{Code: tasks.CauseDiskFull}
	}
	return blamed(out)
}

// blamed sets the Fault of an attempt whose program never ran, if it is not known yet.
func blamed(out tasks.Outcome) tasks.Outcome {
	if out.Fault == tasks.FaultUnknown {
		out.Fault = execution.Blame(out.Code, false)
	}
	return out
}

// Exhausted reports whether err means that the machine, or the agent, has run out of
// files, processes or memory, which others may release soon.
func Exhausted(err error) bool {
	return errors.Is(err, syscall.EMFILE) ||
		errors.Is(err, syscall.ENFILE) ||
		errors.Is(err, syscall.EAGAIN) ||
		errors.Is(err, syscall.ENOMEM)
}

// Reason returns why ctx ended. That is the reason in its *tasks.StopError, if it has one as its
// cause. Otherwise it is StopTimeout after a deadline, and StopCancel in any other case.
func Reason(ctx context.Context) tasks.StopReason {
	cause := context.Cause(ctx)
	stop, isStop := errors.AsType[*tasks.StopError](cause)
	switch {
	case isStop:
		return stop.Reason
	case errors.Is(cause, context.DeadlineExceeded):
		return tasks.StopTimeout
	}
	return tasks.StopCancel
}

// stopped returns the code and the text of the outcome of an attempt that was stopped for a reason.
func stopped(ctx context.Context, reason tasks.StopReason) (tasks.Code, string) {
	if reason != tasks.StopTimeout {
		return tasks.Cancelled, (&tasks.StopError{Reason: reason}).Error()
	}

	if stop, ok := errors.AsType[*tasks.StopError](context.Cause(ctx)); ok {
		return tasks.Timeout, stop.Error()
	}
	return tasks.Timeout, "timed out"
}
