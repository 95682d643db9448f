package schema

import (
	"github.com/scagent/scagent/agent/bus/message"
	"github.com/scagent/scagent/agent/feed"
	"github.com/scagent/scagent/tasks"
)

// Event is an event of GET /v1/events: a member or a task has changed, or an event has
// arrived over the bus.
type Event struct {
	Seq    uint64      `json:"seq"`
	Time   Time        `json:"time"`
	Event  string      `json:"event"` // workerAvailable, …, update, task or missed; all other names come from the bus
	Member *Member     `json:"member,omitempty"`
	Task   *TaskStatus `json:"task,omitempty"` // without its output

	// These fields are set only for events of the bus; From and FromID also for taskReceived.
	From    string        `json:"from,omitempty"`    // name of the node that sent it
	FromID  string        `json:"from_id,omitempty"` // its id
	Lamport uint64        `json:"lamport,omitempty"` // larger than in every event that the sender had seen
	Request bool          `json:"request,omitempty"` // the sender waits for a reply
	Data    *message.Data `json:"data,omitzero"`     // the zero Data in events without data, nil only in an Event that a program makes

	Missed uint64 `json:"missed,omitempty"` // number of requested events that were lost, for the event missed; 0: unknown
}

// MaxEventDataBytes limits the data of an event of the bus.
const MaxEventDataBytes = 1 << 20

// The default and maximum of SendRequest.TimeoutSeconds.
const (
	DefaultReplySeconds = 10
	MaxReplySeconds     = 3600
)

// SendRequest is the body of POST /v1/events: an event for the bus. A Backend gets a
// checked one, with Target and, for a request, TimeoutSeconds set.
type SendRequest struct {
	Event  string        `json:"event"`
	Data   message.Data  `json:"data,omitzero"`
	Target *tasks.Target `json:"target,omitempty"` // default: all members; of its fields, on, all, where and except
	// Request asks for replies. The agent waits for them for TimeoutSeconds; 0: 10.
	Request        bool    `json:"request,omitempty"`
	TimeoutSeconds float64 `json:"timeout_seconds,omitempty"`
}

// Sent answers a SendRequest without Request. Sent is the number of nodes that have the event or,
// if it is for all members, that will get it. Failed lists the addressed nodes that do not have it.
type Sent struct {
	Sent   int     `json:"sent"`
	Failed []Reply `json:"failed,omitempty"`
}

// Reply is a line of the answer to a SendRequest with Request: the reply of one node, or
// the reason why there is none.
type Reply struct {
	ID    string       `json:"id"`
	Name  string       `json:"name"`
	Data  message.Data `json:"data,omitzero"`
	Error string       `json:"error,omitempty"` // why there is no reply
}

// Events about tasks. EventReceived and EventComplete occur for every task, so agents send them only
// to clients that request them by name.
const (
	EventTask     = "task"               // a task that was submitted here has changed its state
	EventReceived = "taskReceived"       // the worker here starts an attempt; From is its master
	EventComplete = "workerTaskComplete" // a task that was submitted here has ended
)

// EventMissed is the event that replaces lost events. The client should read the lists of
// members and tasks again.
const EventMissed = feed.Missed
