// Package bus sends events between the nodes of a pool.
//
// An event consists of a name (see CheckName), its sender's id, a Lamport time and at most 1 MiB of
// Data. It is either broadcast to all members or sent directly to some of them. A direct event can
// be a request, to which each receiver replies. docs/reference/events.md describes the guarantees.
// The package knows nodes only by their ids, and reaches them through the functions in its Config.
//
// # Broadcasts
//
// Each node numbers its broadcasts and keeps the most recent ones in a log. Gossip carries only the
// "head" of that log: the number of the newest event, plus the newest events themselves if they are
// small (head.go). A new head replaces the previous one, so gossip carries one message per sender,
// however many events there are. Receivers can tell from the numbers which events they lack. They
// pull those events from the sender over HTTP (stream.go), and deliver everything in order.
//
// A node may miss a head, so the sender repeats it for half a minute, and again whenever a node
// joins or returns. This is a form of anti-entropy (Demers et al., "Epidemic Algorithms for
// Replicated Database Maintenance", 1987). With more than 32 other members, only the node that
// joined or returned gets the repetition (greet.go).
//
// A node should receive the events that were sent while it was in the pool. However, neither the
// sender nor the receiver knows when the other one learnt of it. The receiver therefore goes by
// time, and skips events that were sent more than ten seconds before it learnt of the sender. As a
// result, a node that restarts receives the last ten seconds of events again. Package hook
// recognizes these duplicates by Event.Boot and Event.Number.
//
// # Direct events
//
// A direct event is sent to each receiver in an HTTP POST (direct.go, serve.go). It includes the
// number of the sender's last broadcast, which the receiver delivers first. The response confirms
// the delivery or, for a request, contains the reply. These HTTP connections are separate from the
// connections between masters and workers, so that events don't delay tasks.
//
// # Protocol
//
// The layout of a head is described in head.go, the layout of an event in event.go, and the HTTP
// routes in serve.go.
//
// A head includes as many of the newest events as fit into 512 bytes, so it is at most about 600
// bytes long. The pool's own gossip messages take priority over it. The sender also sends the head
// directly to the members, 64 at a time and 50 ms apart. Because gossip can be forged, a node asks
// each new sender to confirm its head within seconds.
//
// # Limits
//
// A log keeps at most 16,384 events and 16 MiB, for at most ten minutes. A node that requests older
// events is told how many it missed. A node sends at most 32 MiB a second after a burst of 64 MiB,
// counted once for each receiver; beyond that, senders wait. The bus doesn't queue received events.
// Config.Deliver must not block, and the queues are in the feed that it delivers to.
package bus
