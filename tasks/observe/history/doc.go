// Package history records what happens to tasks, so that a checker can verify afterwards what scagent guarantees. It
// is no part of the stable API.
//
// A history is a file of JSON lines, one for each Event. An agent never reads a history: test/check
// does, with package test/check/histories.
//
// # Order
//
// A Log writes events in the order of the calls of Add. It stamps them with the monotonic clock
// of the host, on which all processes of the host agree to within a microsecond. So events of
// one host are ordered. Events of two hosts are ordered only by cause: an offer comes before the
// start that it leads to.
//
// An event is added before others can see its effect: Offered before the offer is sent,
// Submitted before the id is returned. A message from another node is added when it is received.
// An event that depends on the disk, such as Journaled or ResultAcked, is added after the disk
// has confirmed the write.
//
// # Lost events
//
// Add passes the event to a goroutine, which writes all pending events at once. An agent that is
// killed may therefore lose its last events and leave an incomplete last line. But no event is
// missing between two others, and checkers rely on that. If the agent was not killed, its last
// event is Stopped.
//
// If the disk is slow or full, events become pending. Add blocks while MaxPending events are pending.
//
// # Call sites
//
// The agent and its packages add events under the locks that they hold anyway. A nil *Log
// ignores them; On reports whether an expensive field is worth computing. The constants of type
// Name say when each event is added. To find the call site of an event, search for its constant.
package history
