// Package wire carries tasks, their output and their results between nodes.
//
// Two nodes share one connection, the Link, which either of them may open. Both send offers and
// results over it, because each can be a master of the other. The Hub manages all of a node's
// links. It passes frames from masters to Config.Worker, frames from workers to Config.Master, and
// the start and end of links to Config.Events. The package doesn't schedule tasks. It identifies
// other nodes by id, and connects to them with Config.Dial.
//
// The formats are described next to the code that decodes them:
//   - frame.go: the layout of each frame, and when it is sent
//   - task.go: the format of a task, called its spec, and the pipes of shipped programs
//   - task_encode.go and task_decode.go: its encoding and decoding
//   - outcome.go: the values of functions
//
// For speed, frames are encoded by hand rather than with a serialization library.
//
// # Goroutines
//
// Each link has a reader and a writer. The reader calls Events.Up, then the frames' handlers in
// order, then Events.Down and FromMaster.LinkDown. A handler may send, but must not block. Offers
// or results that are received together reach their handler as a Burst.
//
// The writer writes all pending frames in one system call, so a busy link needs fewer calls per
// frame. In steady state, neither goroutine allocates memory for an offer, output or a plain
// result. A hub has one goroutine that accepts connections, and one for each dial and each
// handshake.
//
// # Order and limits
//
// A frame is either output or control. Sending a control frame never blocks: it appends to a
// buffer, or writes only what the socket accepts at once. Control frames arrive in the order in
// which they were sent, except that acks may be held back (see Link.SendAck). The others are
// delayed only by output that is already on its way, which is at most one batch of 64 KiB plus what
// the kernel has accepted. On Linux, the kernel accepts at most 128 KiB beyond the network's window.
//
// Output also arrives in order, and after any control frames that were sent before it. Later
// control frames may overtake it, except that an attempt's result arrives after all of that
// attempt's output.
//
// SendOutput blocks while 256 KiB of output are pending. Control frames have no such limit, because
// masters and workers limit how many attempts they exchange. A link closes with ErrSlowPeer if 64
// MiB are pending, or if one write of at most 64 KiB takes longer than 10 s. It closes with
// ErrSilent if nothing is received for Config.Lease.
//
// A node has at most Config.MaxLinks links. If it has more than 16, it closes those that have been
// unused for two minutes, with code 5 (too many links), and the next task opens a new one
// (unused.go). Links with a node that accepts no connections stay open.
//
// A successful send only means that the frame was queued. When a link breaks, the sender doesn't
// know which frames were received. It learns that from Reattach and State on the next link.
//
// # Connections
//
// The dialer sends the four bytes "\x5cSCL" and a hello. The acceptor answers with its own hello,
// or with a close frame that gives the reason. The handshake takes at most 5 s, and its frames have
// bodies of at most 4 KiB.
//
// If two nodes dial each other at once, one of the two connections is rejected. If the node with
// the smaller id has already sent its hello, it rejects the other's dial with code 2. The rejected
// node then waits for the remaining connection.
//
// A hello from a node that already has a link normally means that the node has noticed a break, so
// the new link replaces the old one. However, the hello's serial number may show that it was sent
// before the existing link was established. That is also a collision, and the new link is rejected.
//
// # Spools
//
// A worker keeps up to 256 KiB of a durable attempt's output in memory. Earlier output goes to a
// spool, which is a file of blocks in the directory "spools". tasks/worker/output_spoolblock.go
// describes their layout.
//
// A spool stops growing at 1 GiB of output, after a failed write, below 64 MiB of free space, or
// when all spools take a quarter of the space that would be free without them. A spool that has
// stopped growing is removed as soon as the master has credited its contents. Any other is removed
// at the ack.
//
// A journal record of kind 16 refers to the file in its Spool field, and contains the rest of the
// output. At startup, a worker removes the files that no record refers to.
package wire
