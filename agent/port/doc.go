// Package port owns the address of an agent, and distributes the connections that arrive there. It is no part of the
// stable API, except for the types that this exposes.
//
// An agent uses a single port number for TCP and UDP, so that a firewall needs only one rule. Open
// binds both. The packages above get plain net.Listener and net.PacketConn values, and need not
// know that they share the port.
//
// # Sorting
//
// The first byte of a TCP connection determines its Sort:
//
//	0x16         TLS: one of the others, by ALPN, if Config.TLS is set
//	'A' to 'Z'   HTTP, from Port.HTTP
//	0x5C         a link, which carries tasks, from Port.Links
//	0x5D         a connection that this node has requested, see Port.Expect
//	else         gossip, from Port.Gossip
//
// On Unix systems the Port peeks at the byte, and the listener returns the *net.TCPConn itself, so
// that sendfile and splice work. On other systems, and for connections that are not TCP (see
// package memnet), a wrapper returns the byte at the first read.
//
// With Config.TLS, the handshake comes first, and connections without TLS are closed. The answer to
// plain HTTP is a status 400 with the remedy.
//
// The ALPN names are sc-gossip/1, sc-link/1 and http/1.1. A pool with a secret accepts only TLS 1.3 with certificates
// on both sides; HTTP clients without one can sign their requests. Package secret describes the certificates.
//
// A node closes a connection that has not sent its first byte, or not completed its TLS handshake, within 5 s. At most
// 256 such connections wait at once, 32 from one address.
//
// UDP is not sorted: Port.Packets is the socket.
//
// # Allowed sources
//
// Without TLS, Config.Allow and Config.DirectOnly restrict access to the networks of this host, see
// Neighbours. Connections and packets from elsewhere are dropped before a byte is read. The TTL
// reveals those that have passed a router (RFC 5082), whatever source address they have.
//
// # Strangers
//
// A connection is a stranger until its first byte has arrived and its handshake is complete.
// Strangers are limited in time (Config.FirstByteTimeout), number and number from one IP address. Each
// listener holds a limited number of connections that were not accepted yet. Connections above a limit are reset and counted, see
// Stats. If there are too many strangers in total, the Port does not close the new one, but one of
// the address that has the most. Few hosts therefore cannot lock out all others, see Crowd.
//
// An accepted connection has no deadline, and belongs to the caller: closing the Port does not
// close it.
//
// # Sockets
//
// Machine opens real sockets. They send with TTL and hop limit 255, so that the receiver can detect
// routers (RFC 5082; see ArrivalHops for TCP). The TCP port is the lock: it is bound first, and its
// owner also owns the UDP port of the same number. The UDP socket receives only from multicast
// groups that it has joined itself. Open also sets that TTL on the UDP socket of another Network (own.go).
//
// The beacon of every agent on the host listens on a multicast group at the same UDP port. Linux
// and BSD allow such a socket beside one that is bound to 0.0.0.0 or [::] only if both have
// SO_REUSEADDR. Therefore the wildcard UDP socket has the option. With it, another program could
// share the port and receive the agent's packets. Two measures prevent that. First, an exclusive
// bind on loopback checks that no other program has the port already. Second, on Linux, an
// additional socket keeps others from binding it later, see reservePort. A socket that is bound to one
// address is exclusive and needs neither.
//
// The beacon must bind to the address of its group. Package net would bind to the wildcard instead,
// and such a socket would receive the agent's packets.
//
// # Goroutines
//
// Open starts one goroutine that accepts connections. Each stranger has another one until it is
// passed on or closed. Close stops all of them and waits for them.
package port
