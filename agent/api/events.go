package api

import (
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/tasks"
)

// Event is one event in the stream of GET /v1/events. It reports a change to a member or a task, or
// a message that was sent on the event bus.
type Event struct {
	Seq    uint64      `json:"seq"`
	Time   Time        `json:"time"`
	Event  string      `json:"event"` // workerAvailable, …, update, or an Event constant; all other names come from the bus
	Member *Member     `json:"member,omitempty"`
	Task   *TaskStatus `json:"task,omitempty"` // without its output

	// These fields are set only for events from the bus, except that taskReceived also sets From
	// and FromID.
	From    string        `json:"from,omitempty"`    // name of the node that sent it
	FromID  string        `json:"from_id,omitempty"` // ID of the node that sent it
	Lamport uint64        `json:"lamport,omitempty"` // logical clock: higher than in any event that the sender had seen
	Request bool          `json:"request,omitempty"` // the sender waits for a reply
	Data    *message.Data `json:"data,omitzero"`     // the zero Data if there is none; nil only in an Event that a program builds itself

	Missed uint64 `json:"missed,omitempty"` // in a "missed" event: how many requested events were lost, or 0 if unknown
}

// MaxEventDataBytes limits the size of the data in an event on the bus.
const MaxEventDataBytes = 1 << 20

// The default and maximum of SendRequest.TimeoutSeconds.
const (
	DefaultReplySeconds = 10
	MaxReplySeconds     = 3600
)

// SendRequest is the body of POST /v1/events, which sends an event on the bus. The server validates
// it before passing it to the Backend, and fills in Target and, for a request, TimeoutSeconds.
type SendRequest struct {
	Event  string        `json:"event"`
	Data   message.Data  `json:"data,omitzero"`
	Target *tasks.Target `json:"target,omitempty"` // default: all members; only on, all, where and except apply
	// Request asks the receivers to reply. The agent waits for replies for TimeoutSeconds, which
	// defaults to 10.
	Request        bool    `json:"request,omitempty"`
	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"`
}

// Sent is the response to a SendRequest that doesn't ask for replies. The field Sent is the number
// of nodes that received the event or, for an event to all members, that will receive it. Failed
// lists the addressed nodes that didn't receive it.
type Sent struct {
	Sent   int     `json:"sent"`
	Failed []Reply `json:"failed,omitempty"`
}

// Reply is one line of the response to a SendRequest that asks for replies. It contains one node's
// reply, or the reason why there is none.
type Reply struct {
	ID    string       `json:"id"`
	Name  string       `json:"name"`
	Data  message.Data `json:"data,omitzero"`
	Error string       `json:"error,omitempty"` // why there is no reply
}

// Events about tasks. EventReceived and EventComplete are frequent, so agents send them only to
// clients that request them by name. Ephemeral tasks cause neither EventTask nor EventComplete.
const (
	EventTask     = "task"               // a task that was submitted here has changed its state
	EventReceived = "taskReceived"       // this node's worker is starting an attempt; From is the task's master
	EventComplete = "workerTaskComplete" // a task that was submitted here has ended
)

// EventMissed is the event that replaces lost events. The client should read the lists of
// members and tasks again.
const EventMissed = feed.Missed
