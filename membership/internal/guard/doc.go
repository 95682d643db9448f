// Package guard checks the packets and streams of gossip before memberlist reads them.
//
// memberlist trusts its input: it allocates the lengths that a message announces, unpacks nested
// messages, and sends packets to the addresses that a message contains. A Guard parses each message
// first, and passes on only what memberlist itself would send. It rejects all other input with a
// Reason, and Counters counts the rejections.
//
// A packet passes a Limiter and then Guard.CheckPacket. A connection is wrapped in a Stream, whose
// Read returns only checked bytes. A StreamLimiter bounds the number of accepted streams.
//
// The Guard also reports events for which memberlist has no callbacks: pings, suspicions and their
// refutations.
//
// The package knows the format of the nodes' names in memberlist (name.go), but nothing about
// members or their metadata.
package guard
