package tasks

import (
	"time"
)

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
