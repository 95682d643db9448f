package history

import "github.com/scagent/scagent/tasks"

// Event is one line of a history. A Log sets the first five fields except Name. The constants
// of type Name list the other fields that each event has.
type Event struct {
	// Mono is the monotonic clock of the host in nanoseconds. All processes of a host share
	// it, so it orders their events. Wall is the time in Unix nanoseconds, to compare events
	// with the records of other programs.
	Mono int64  `json:"mono"`
	Wall int64  `json:"wall"`
	Node string `json:"node"` // id of the node that wrote the event
	Boot string `json:"boot"` // identifies this start of the node
	Name Name   `json:"ev"`

	Task   tasks.ID    `json:"task,omitzero"`
	Run    tasks.ID    `json:"run,omitzero"`
	N      uint32      `json:"n,omitempty"`      // number of the attempt
	Worker string      `json:"worker,omitempty"` // node id
	State  tasks.State `json:"state,omitempty"`
	Hash   string      `json:"hash,omitempty"` // of an outcome, see Hash; of a request body, see HashBytes
	Spec   string      `json:"spec,omitempty"` // of an encoded task, see HashBytes
	Key    string      `json:"key,omitempty"`  // idempotency key of a submission
	What   What        `json:"what,omitempty"`
	Why    string      `json:"why,omitempty"` // for people, except WhyMissed and codes of tasks

	Kind       tasks.Kind   `json:"kind,omitempty"`
	AtMostOnce bool         `json:"at_most_once,omitempty"`
	Ephemeral  bool         `json:"ephemeral,omitempty"`
	Attempts   int          `json:"attempts,omitempty"` // as in tasks.Options; 0: unknown
	Hedge      bool         `json:"hedge,omitempty"`
	Slots      int          `json:"slots,omitempty"`
	Kinds      []tasks.Kind `json:"kinds,omitempty"`
	Tasks      []tasks.ID   `json:"tasks,omitempty"`
	Workers    []string     `json:"workers,omitempty"`
	Peer       string       `json:"peer,omitempty"` // id of the node that the event is about
	To         string       `json:"to,omitempty"`   // id of the node at the other end; empty: all nodes
	Host       string       `json:"host,omitempty"` // identifies the machine whose clock Mono is
	Client     string       `json:"client,omitempty"`
	Seq        uint64       `json:"seq,omitempty"`
}

// Name says what happened. The package test/check/histories has the names that only test harnesses use.
type Name string

// Events of the agent that owns a task, because the task was submitted to it. The comments list
// the fields of each event.
const (
	// Submit: a run was requested. Run; Key and Hash of the body if they are known.
	Submit Name = "submit"
	// Submitted: the task is on disk, and its id is about to be returned. Task, Run, Kind, Spec,
	// AtMostOnce, Ephemeral, Attempts, Hedge, Key, Hash of the body; Worker if only that one may run
	// the task. Ephemeral means that the task does not continue after a restart of its owner.
	Submitted Name = "submitted"
	// Refused: a submission is about to be rejected. Key, Why.
	Refused Name = "refused"
	// Targets: a run is for several workers. Run, Workers.
	Targets Name = "targets"
	// Journaled: the journal has confirmed a write. Task, What; N of an attempt or a result.
	Journaled Name = "journaled"
	// Offered: an attempt is about to be sent. Task, N, Worker; Spec if the owner has added a
	// checkpoint or the files of other jobs to the task.
	Offered Name = "offered"
	// Accepted: the worker has the attempt. Task, N, Worker.
	Accepted Name = "accepted"
	// Granted: an at-most-once attempt may start now; only the first grant counts. Task, N, Worker.
	Granted Name = "granted"
	// GivenBack: the worker returned a recalled attempt without starting it. Task, N, Worker.
	GivenBack Name = "given_back"
	// Reattached: the worker still knows the attempt after the link was replaced. Task, N, Worker.
	Reattached Name = "reattached"
	// Silent: the worker of an open attempt does not answer, and a further attempt is about to be
	// offered. Task, N, Worker.
	Silent Name = "silent"
	// Saved: a copy from the attempt has become the best checkpoint of the task. Task, N.
	Saved Name = "saved"
	// LeaseLost: the owner or the worker gives up an attempt; What says which. Task, N, Worker.
	LeaseLost Name = "lease_lost"
	// ResultReceived: a result of a known task has arrived, perhaps late. Task, N, Worker, Hash;
	// Why is the code, empty on success.
	ResultReceived Name = "result_received"
	// ResultAcked: the worker is about to learn that it may forget the result. Task, N, Worker.
	ResultAcked Name = "result_acked"
	// Ended: the task has its final state, which is on disk if the task is journaled. Task,
	// State, Hash, N; Why is the code.
	Ended Name = "ended"
	// Cancel: a running or queued task is to be stopped. Task.
	Cancel Name = "cancel"
	// CancelledTold: the client is about to learn that the cancellation is on disk. Task.
	CancelledTold Name = "cancelled_told"
	// Answered: a client receives the final state, but not in a list. Task, State, Hash.
	Answered Name = "answered"
	// Recovered: the journal had these tasks at the start. Tasks, at most 1000, with one State,
	// which is empty if they have not ended.
	Recovered Name = "recovered"
	// Forgotten: the retention of these tasks has ended. Tasks.
	Forgotten Name = "forgotten"
	// JournalOn: the journal is in use. At the start this follows the last Recovered.
	JournalOn Name = "journal_on"
	// JournalOff: the journal cannot be written. Why.
	JournalOff Name = "journal_off"
)

// Events of a worker.
const (
	// Rejected: the worker is about to reject an attempt. Task, N; Why is the code.
	Rejected Name = "rejected"
	// Started: an attempt starts. Task, N, Kind, Spec of the offer, Slots.
	Started Name = "started"
	// Finished: all processes of the attempt have ended, and it has an outcome. Task, N, Hash;
	// Why is the code: empty on success, "busy" if the attempt could not start after all.
	Finished Name = "finished"
	// ResultSent: the result is about to be sent. Task, N.
	ResultSent Name = "result_sent"
	// Revoked: the worker is to stop the attempt. Task, N; Why is the first reason.
	Revoked Name = "revoked"
)

// Events of every agent.
const (
	Booted     Name = "booted"      // the first event of a start: Slots and Kinds of its worker, Host
	Stopping   Name = "stopping"    // the agent is about to leave the pool
	Stopped    Name = "stopped"     // the last event of a start, unless the agent was killed
	MemberUp   Name = "member_up"   // Peer
	MemberDown Name = "member_down" // Peer; What says how
)

// What distinguishes events of one name.
type What string

// Values of What in Journaled.
const (
	TheTask    What = "task"
	TheAttempt What = "attempt"
	TheResult  What = "result" // of an attempt that is closed while its task goes on
	TheEnd     What = "end"    // of the task
)

// Values of What in LeaseLost.
const (
	ByOwner  What = "owner"
	ByWorker What = "worker"
)

// Values of What in MemberDown.
const (
	MemberFailed What = "failed"
	MemberLeft   What = "left"
)
