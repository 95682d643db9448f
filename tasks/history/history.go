// Package history defines the events that an agent records in its history file, which is configured
// with agent.Config.History.
//
// All its names forward to [github.com/scagent/scagent/tasks/observe/history]. See that package for
// the documentation.
package history

import (
	"io"
	"log"

	"github.com/scagent/scagent/tasks"
	"github.com/scagent/scagent/tasks/observe/history"
)

type (
	// Event is a line of a history.
	Event = history.Event
	// Log writes a history.
	Log = history.Log
	// Name says which step an Event records.
	Name = history.Name
	// What qualifies the Name of an Event.
	What = history.What
)

// Most values of Name and What, and MaxPending, the number of events that a Log can queue.
const (
	Submit         = history.Submit
	Submitted      = history.Submitted
	Refused        = history.Refused
	Targets        = history.Targets
	Journaled      = history.Journaled
	Offered        = history.Offered
	Accepted       = history.Accepted
	Granted        = history.Granted
	GivenBack      = history.GivenBack
	Reattached     = history.Reattached
	LeaseLost      = history.LeaseLost
	ResultReceived = history.ResultReceived
	ResultAcked    = history.ResultAcked
	Ended          = history.Ended
	Cancel         = history.Cancel
	CancelledTold  = history.CancelledTold
	Answered       = history.Answered
	Recovered      = history.Recovered
	Forgotten      = history.Forgotten
	JournalOn      = history.JournalOn
	JournalOff     = history.JournalOff
	Rejected       = history.Rejected
	Started        = history.Started
	Finished       = history.Finished
	ResultSent     = history.ResultSent
	Revoked        = history.Revoked
	Booted         = history.Booted
	Stopping       = history.Stopping
	Stopped        = history.Stopped
	MemberUp       = history.MemberUp
	MemberDown     = history.MemberDown
	TheTask        = history.TheTask
	TheAttempt     = history.TheAttempt
	TheResult      = history.TheResult
	TheEnd         = history.TheEnd
	ByOwner        = history.ByOwner
	ByWorker       = history.ByWorker
	MemberFailed   = history.MemberFailed
	MemberLeft     = history.MemberLeft
	MaxPending     = history.MaxPending
)

// Open forwards to [history.Open].
func Open(path string, logger *log.Logger, first Event) (*Log, error) {
	return history.Open(path, logger, first)
}

// New forwards to [history.New].
func New(w io.Writer, first Event) *Log { return history.New(w, first) }

// Hash forwards to [history.Hash].
func Hash(o *tasks.Outcome) string { return history.Hash(o) }

// HashBytes forwards to [history.HashBytes].
func HashBytes(b []byte) string { return history.HashBytes(b) }
