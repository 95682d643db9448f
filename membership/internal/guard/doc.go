// Package guard checks the packets and streams of gossip before memberlist reads them.
//
// memberlist trusts its input: it allocates the lengths that a message announces, unpacks nested messages, and
// sends packets to the addresses that a message names. A Guard parses each message first, and passes on only what
// memberlist itself would send. It rejects all other input with a Reason, which Counters counts.
//
// A packet passes a Limiter and then Guard.CheckPacket. A connection is wrapped in a Stream, whose Read returns only
// checked bytes. A StreamLimiter bounds the number of accepted streams.
//
// The Guard also reports what memberlist has no callbacks for: pings, suspicions and their end.
//
// The package knows the names of nodes in gossip (name.go), but nothing of members or their metadata.
package guard
