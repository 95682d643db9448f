package api

import "github.com/scagent/scagent/tasks"

// NDJSON is the media type of newline-delimited JSON, which has one value per line.
const NDJSON = "application/x-ndjson"

// RawEvents is the media type of a variant of NDJSON that sends task output as raw bytes instead of
// base64. An output event then has no DataBase64. It is preceded by a line with RawMark and a byte
// count, and then that many bytes. A client requests this format with the Accept header.
const (
	RawEvents = "application/x-scagent-events"
	RawMark   = '#'
)

// The types of a StreamEvent.
const (
	StreamSubmitted = "submitted" // the first event: describes the run
	StreamStarted   = "started"
	StreamOutput    = "output"
	StreamAgain     = "again"  // the task is restarting after it had already written output
	StreamResult    = "result" // the last event of a task
	StreamNotice    = "notice" // a message for the user, in Text; most are sent only with NoticesHeader
	StreamError     = "error"  // the last event of a stream that ends early; in a batch, results can follow an error in the input
)

// NoticesHeader is a header, with any non-empty value, that requests notices in the stream that
// answers a submission. Agents without this feature ignore it.
const NoticesHeader = "Scagent-Notices"

// ViewHeader selects a variant of a run's event stream: ViewAbridged or ViewInputs. Agents without
// this feature ignore it.
const ViewHeader = "Scagent-View"

// Values of ViewHeader.
const (
	ViewAbridged = "abridged" // send only the head and tail of each stream's earlier output
	ViewInputs   = "inputs"   // the results of a batch come with their StreamInput
)

// Rejoin identifies the batch that a client wants to continue after the agent has restarted.
type Rejoin struct {
	Run tasks.ID `json:"run"`
	Had int      `json:"had,omitempty"` // the client already has the results of the first Had tasks
}

// Values of StreamEvent.Detach.
const (
	DetachBegun = "begun" // the client must now send the rest of the batch's tasks
	DetachOff   = "off"   // the job isn't being detached, so it still needs its client
	DetachDone  = "done"  // the job no longer ends with its client
)

// StreamInput describes the input of a task of a batch.
type StreamInput struct {
	Position int    `json:"position"` // how many tasks of the job precede it
	Seq      int    `json:"seq"`      // its number in the list, from 1
	Command  string `json:"command"`  // the complete command, for a POSIX shell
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
	Text       string      `json:"text,omitempty"` // the text of a notice

	// Progress is set for a notice that replaces an earlier one.
	Progress *tasks.Progress `json:"progress,omitempty"`

	// Failed is set in a StreamAgain event if the previous attempt failed, and the retry option is
	// running the task again. Otherwise the previous attempt was lost, moved or replaced.
	Failed bool `json:"failed,omitempty"`

	// Detach is set in a notice about detaching the job. It is DetachBegun, DetachOff or
	// DetachDone.
	Detach string `json:"detach,omitempty"`

	// Input is set in result events if the client requested ViewInputs.
	Input *StreamInput `json:"input,omitempty"`
}
