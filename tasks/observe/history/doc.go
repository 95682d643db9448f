// Package history records what happens to tasks, so that a checker can verify scagent's guarantees
// afterwards.
//
// A history is a file with one line of JSON for each [Event]. Agents only write histories. The
// checker in test/check reads them, using package test/check/histories.
//
// # Order
//
// A Log writes events in the order of the calls to Add. It stamps them with the host's monotonic
// clock, on which all processes of the host agree to within a microsecond, so the events of one
// host are ordered. Events on different hosts are ordered only causally: for example, an offer
// comes before the start that it leads to.
//
// An event is added before others can see its effect: Offered before the offer is sent, and
// Submitted before the ID is returned. The event for a message from another node is added when the
// message is received. An event that depends on the disk, such as Journaled or ResultAcked, is
// added after the disk has confirmed the write.
//
// # Lost events
//
// Add queues the event for a goroutine, which writes all pending events at once. An agent that is
// killed may therefore lose its last events and leave an incomplete last line. But no event is ever
// missing between two others, and checkers rely on that. If the agent was not killed, its last
// event is Stopped.
//
// If the disk is slow or full, the queue grows. Add blocks while MaxPending events are pending.
//
// # Call sites
//
// The agent and its packages add events under the locks that they already hold. A nil *Log ignores
// events, and On reports whether an expensive field is worth computing. The constants of type Name
// say when each event is added. To find the call site of an event, search for its constant.
package history
