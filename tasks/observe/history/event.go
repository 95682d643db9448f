package history

import "github.com/scagent/scagent/tasks"

// Event is one line of a history. The Log fills in Mono, Wall, Node and Boot. The constants of type
// Name list the other fields that are set in each event.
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
	Hash   string      `json:"hash,omitempty"` // hash of an outcome (Hash) or a request body (HashBytes)
	Spec   string      `json:"spec,omitempty"` // hash of the encoded task (HashBytes)
	Key    string      `json:"key,omitempty"`  // idempotency key of a submission; agents leave it empty
	What   What        `json:"what,omitempty"`
	Why    string      `json:"why,omitempty"` // free text, except for task codes and histories.WhyMissed

	Kind       tasks.Kind   `json:"kind,omitempty"`
	AtMostOnce bool         `json:"at_most_once,omitempty"`
	Ephemeral  bool         `json:"ephemeral,omitempty"`
	Attempts   int          `json:"attempts,omitempty"` // as in tasks.Options; 0 if unknown
	Hedge      bool         `json:"hedge,omitempty"`
	Slots      int          `json:"slots,omitempty"`
	Kinds      []tasks.Kind `json:"kinds,omitempty"`
	Tasks      []tasks.ID   `json:"tasks,omitempty"`
	Workers    []string     `json:"workers,omitempty"`
	Peer       string       `json:"peer,omitempty"` // id of the node that the event is about
	To         string       `json:"to,omitempty"`   // id of the node at the other end; empty means all nodes
	Host       string       `json:"host,omitempty"` // identifies the machine whose clock gave Mono
	Client     string       `json:"client,omitempty"`
	Seq        uint64       `json:"seq,omitempty"`
}

// Name says what happened. The package test/check/histories has the names that only test harnesses use.
type Name string

// Events of the agent that owns a task, which is the agent to which the task was submitted. Each
// comment says what the event means, and then lists the fields of Event that are set.
const (
	// Submit means that a job was requested. It sets Run.
	Submit Name = "submit"
	// Submitted means that the task was accepted, and its ID is about to be returned. It sets Task,
	// Run, Kind, Spec, AtMostOnce, Ephemeral, Attempts and Hedge. Worker is set if only that worker
	// may run the task. Ephemeral means that the task may not survive a restart of its owner.
	// Otherwise the task is on disk.
	Submitted Name = "submitted"
	// Refused means that a submission is about to be rejected, because the journal can't store it.
	// It sets Run and Why.
	Refused Name = "refused"
	// Targets means that a job is meant for several workers. It sets Run and Workers.
	Targets Name = "targets"
	// Journaled means that the journal has confirmed a write. It sets Task and What, and N if an
	// attempt or a result was written.
	Journaled Name = "journaled"
	// Offered means that an attempt is about to be sent to a worker. It sets Task, N and Worker.
	// Spec is set if the owner has added a checkpoint or the files of other jobs to the task.
	Offered Name = "offered"
	// Accepted means that the worker has accepted the attempt. It sets Task, N and Worker.
	Accepted Name = "accepted"
	// Granted means that an at-most-once attempt may start. Only the first grant counts. It sets
	// Task, N and Worker.
	Granted Name = "granted"
	// GivenBack means that the worker returned a recalled attempt without starting it. It sets
	// Task, N and Worker.
	GivenBack Name = "given_back"
	// Reattached means that the worker still knows the attempt after its connection was replaced.
	// It sets Task, N and Worker.
	Reattached Name = "reattached"
	// Silent means that the worker of an unfinished attempt isn't answering, and another attempt is
	// about to be offered. It sets Task, N and Worker.
	Silent Name = "silent"
	// Saved means that a checkpoint from the attempt has become the task's best checkpoint. It sets
	// Task and N.
	Saved Name = "saved"
	// LeaseLost means that the owner or the worker gives up an attempt, and What says which of the
	// two. It also sets Task and N, and the owner adds Worker and Why.
	LeaseLost Name = "lease_lost"
	// ResultReceived means that a result for a known task has arrived, perhaps late. It sets Task,
	// N, Worker and Hash. Why is the outcome's code, or empty on success.
	ResultReceived Name = "result_received"
	// ResultAcked means that the worker is about to be told that it may forget the result. It sets
	// Task, N and Worker.
	ResultAcked Name = "result_acked"
	// Ended means that the task has reached its final state, which is on disk if the task is
	// journaled. It sets Task, State, Hash and N. Why is the outcome's code.
	Ended Name = "ended"
	// Cancel means that a running or queued task is to be stopped. It sets Task.
	Cancel Name = "cancel"
	// CancelledTold means that the client is about to be told that the cancellation is on disk. It
	// sets Task.
	CancelledTold Name = "cancelled_told"
	// Answered means that a client receives a task's final state, other than as part of a list. It
	// sets Task, State and Hash.
	Answered Name = "answered"
	// Recovered lists tasks that were found in the journal at startup. Tasks contains at most 1000
	// IDs. They all have the same State, which is empty if they have not ended.
	Recovered Name = "recovered"
	// Forgotten means that the owner has removed the tasks in Tasks, for example because their
	// retention period has ended.
	Forgotten Name = "forgotten"
	// JournalOn means that the journal is in use. At startup, it follows the last Recovered event.
	JournalOn Name = "journal_on"
	// JournalOff means that the journal cannot be written. It sets Why.
	JournalOff Name = "journal_off"
)

// Events of a worker.
const (
	// Rejected means that the worker is about to reject an attempt. It sets Task and N, and Why is
	// the code.
	Rejected Name = "rejected"
	// Started means that an attempt starts. It sets Task, Run, N, Kind, Slots and the Spec of the
	// offer.
	Started Name = "started"
	// Finished means that all processes of the attempt have ended, and it has an outcome. It sets
	// Task, N and Hash. Why is the outcome's code, which is empty on success, and "busy" if the
	// attempt could not start after all.
	Finished Name = "finished"
	// ResultSent means that the result is about to be sent. It sets Task and N.
	ResultSent Name = "result_sent"
	// Revoked means that the worker is to stop the attempt. It sets Task and N, and Why is the
	// first reason for stopping.
	Revoked Name = "revoked"
)

// Events of every agent.
const (
	Booted     Name = "booted"      // the first event after a start; sets Host, and the worker's Slots and Kinds
	Stopping   Name = "stopping"    // the agent is about to leave the pool
	Stopped    Name = "stopped"     // the last event before the agent exits, unless it is killed
	MemberUp   Name = "member_up"   // the member Peer is up
	MemberDown Name = "member_down" // the member Peer has failed or left, as What says
)

// What distinguishes between events that have the same Name.
type What string

// Values of What in Journaled.
const (
	TheTask    What = "task"
	TheAttempt What = "attempt"
	TheResult  What = "result" // the result of an attempt that ends while its task continues
	TheEnd     What = "end"    // the final state of the task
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
