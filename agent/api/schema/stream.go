package schema

import "github.com/scagent/scagent/tasks"

// NDJSON is the media type of JSON, a value a line.
const NDJSON = "application/x-ndjson"

// RawEvents is NDJSON in which output travels as bytes. A line with RawMark and a number, and that many bytes, precede an event in
// place of its DataBase64. A client asks for it with the header Accept.
const (
	RawEvents = "application/x-scagent-events"
	RawMark   = '#'
)

// The types of a StreamEvent.
const (
	StreamSubmitted = "submitted" // the first event: describes the run
	StreamStarted   = "started"
	StreamOutput    = "output"
	StreamAgain     = "again"  // the task starts again after it had written output
	StreamResult    = "result" // the last event of a task
	StreamNotice    = "notice" // a message for people, without a task, in text; see NoticesHeader
	StreamError     = "error"  // the last event of a stream that ends early; for batches see doc.go
)

// NoticesHeader is a header, with any value, that requests notices in a stream. Agents
// without this feature ignore it.
const NoticesHeader = "Scagent-Notices"

// ViewHeader selects a view of the events of a run. Agents without this feature ignore it.
const ViewHeader = "Scagent-View"

// Values of ViewHeader.
const (
	ViewAbridged = "abridged" // of the output so far, only the head and the tail of each stream
	ViewInputs   = "inputs"   // the results of a batch come with their StreamInput
)

// Rejoin names the batch that a client continues.
type Rejoin struct {
	Run tasks.ID `json:"run"`
	Had int      `json:"had,omitempty"` // the client has the results of this many of the first tasks
}

// Values of StreamEvent.Detach.
const (
	DetachBegun = "begun" // the client of a batch must add the rest of its tasks
	DetachOff   = "off"   // no hand-over is under way
	DetachDone  = "done"  // the job no longer ends with its client
)

// StreamInput describes the input of a task of a batch.
type StreamInput struct {
	Position int    `json:"position"` // how many tasks of the job precede it
	Seq      int    `json:"seq"`      // its number in the list, from 1
	Command  string `json:"command"`  // whole, for a POSIX shell
}

// StreamEvent is a line of the answers to POST /v1/tasks?follow=1 and POST /v1/batches, and
// of GET /v1/runs/{id}/events. Its type determines which fields are set.
type StreamEvent struct {
	Type       string      `json:"type"`
	Submitted  *Submitted  `json:"submitted,omitempty"`
	Task       tasks.ID    `json:"task,omitzero"`
	Retry      tasks.ID    `json:"retry,omitzero"` // as in TaskStatus
	Index      int         `json:"index"`
	Worker     string      `json:"worker,omitempty"`
	WorkerID   string      `json:"worker_id,omitempty"`
	Attempt    uint32      `json:"attempt,omitempty"`
	Stream     string      `json:"stream,omitempty"` // stdout or stderr
	DataBase64 []byte      `json:"data_base64,omitempty"`
	CutBytes   int64       `json:"cut_bytes,omitempty"` // number of bytes that are missing in the middle of the data
	Result     *TaskStatus `json:"result,omitempty"`
	Error      *Error      `json:"error,omitempty"`
	Text       string      `json:"text,omitempty"` // of a notice

	// Progress is set for a notice that replaces an earlier one.
	Progress *tasks.Progress `json:"progress,omitempty"`

	// Failed says, in an event of the type StreamAgain, that the attempt before has failed, and that the option retry runs
	// the task again. Otherwise that attempt was lost, moved or replaced.
	Failed bool `json:"failed,omitempty"`

	// Detach is set in a notice about a change that detaches the job.
	Detach string `json:"detach,omitempty"`

	// Input comes with a result, see ViewInputs.
	Input *StreamInput `json:"input,omitempty"`
}
