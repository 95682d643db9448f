package histories

import "github.com/scagent/scagent/tasks/observe/history"

// Events of a test harness.
const (
	Fault     history.Name = "fault"      // a fault begins: What, Peer, To
	FaultOver history.Name = "fault_over" // it is over: What, Peer, To
	Leftover  history.Name = "leftover"   // a task left something behind: What, Peer; Why names it
	Swept     history.Name = "swept"      // the search for leftovers on Peer is complete

	// Deliver: a client received an event of a feed. Client, Seq; Why is WhyMissed if events
	// before this one were dropped. The reader of the feed writes this.
	Deliver history.Name = "deliver"
	// Killed: all processes of the attempt have ended without an outcome. Task, N. No agent
	// writes this yet: the supervisor, which ends the tasks of a killed agent, has no history.
	Killed history.Name = "killed"
)

var names = map[history.Name]bool{
	history.Submit: true, history.Submitted: true, history.Refused: true, history.Targets: true,
	history.Journaled: true, history.Offered: true, history.Accepted: true, history.Granted: true,
	history.GivenBack: true, history.Reattached: true, history.LeaseLost: true, history.ResultReceived: true,
	history.ResultAcked: true, history.Ended: true, history.Cancel: true, history.CancelledTold: true,
	history.Answered: true, history.Recovered: true, history.Forgotten: true, history.JournalOn: true,
	history.JournalOff: true, history.Rejected: true, history.Started: true, history.Finished: true,
	history.ResultSent: true, history.Revoked: true, Killed: true, history.Booted: true, history.Stopping: true,
	history.Stopped: true, history.MemberUp: true, history.MemberDown: true, Deliver: true, Fault: true,
	FaultOver: true, Leftover: true, Swept: true, history.Silent: true, history.Saved: true,
}

// Values of What in Fault. A harness may use others. All except Kill last until their FaultOver.
const (
	Kill  history.What = "kill"  // SIGKILL to the agent of Peer
	Pause history.What = "pause" // SIGSTOP
	Cut   history.What = "cut"   // Peer and To cannot reach each other, in one direction or both
	Loss  history.What = "loss"  // packets are lost
	Disk  history.What = "disk"  // the disk is full or fails
)

// WhyMissed is the reason of a Deliver that follows dropped events, if the client was informed.
const WhyMissed = "missed"
