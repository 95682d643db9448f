// Package port listens on an agent's address, and hands each incoming connection to the listener
// for its protocol.
//
// An agent uses a single port number for TCP and UDP, so that a firewall needs only one rule. Open
// binds both. Other packages get plain net.Listener and net.PacketConn values, and need not know
// that they share the port.
//
// # Sorting
//
// The first byte of a TCP connection determines its protocol, which this package calls its Sort:
//
//	0x16         TLS, if Config.TLS is set; ALPN then selects the protocol
//	'A' to 'Z'   HTTP, accepted from Port.HTTP
//	0x5C         a link, which carries tasks, accepted from Port.Links
//	0x5D         a connection that this node has requested, see Port.Expect
//	else         gossip, accepted from Port.Gossip
//
// On Unix systems, the Port peeks at the byte and the listener returns the *net.TCPConn itself, so
// that sendfile and splice work. On other systems, and for connections that are not TCP (see
// package memnet), the connection is wrapped so that its first read returns the byte again.
//
// With Config.TLS, the handshake comes first. Connections without
// TLS are closed, and a plain HTTP request gets status 400 and the advice to use https.
//
// The ALPN names are sc-gossip/1, sc-link/1 and http/1.1. A pool with a secret accepts only TLS 1.3
// with certificates on both sides, except that HTTP clients may come without one. A tracker's
// clients can sign their requests instead. Package secret describes the certificates.
//
// UDP packets aren't sorted. Port.Packets returns the socket.
//
// # Allowed sources
//
// In a pool without a secret, the agent uses Config.Allow and Config.DirectOnly to restrict access
// to the networks that this host is attached to (see Neighbours). Connections and packets from other
// addresses are dropped before a byte is read. The TTL reveals traffic that has passed a router
// (RFC 5082), whatever its source address.
//
// # Strangers
//
// A connection is a "stranger" until its first byte has arrived and any TLS handshake is complete.
// It is closed if either takes longer than Config.FirstByteTimeout, 5 s by default. At most 256
// strangers wait at once, and at most 32 from one IP address. Each listener also queues only a
// limited number of connections that haven't been accepted yet. Connections over a limit are reset
// and counted (see Stats).
//
// If there are too many strangers in total, the Port keeps the new connection and closes one from
// the address that has the most. A few hosts therefore can't lock out all others (see Crowd).
//
// An accepted connection has no deadline, and belongs to the caller. Closing the Port doesn't close
// it.
//
// # Sockets
//
// Machine opens real sockets. They send with a TTL or hop limit of 255, so that the receiver can
// detect routers (RFC 5082; see ArrivalHops for TCP). Open also sets that TTL on the UDP socket of
// any other Network (own.go). The TCP port serves as a lock: it is bound first, and whoever has it
// also owns the UDP port with the same number. The UDP socket receives only from multicast groups
// that it has joined itself.
//
// The beacon of every agent on the host listens on a multicast group at the same UDP port. Linux
// and BSD allow a multicast socket next to one that is bound to 0.0.0.0 or [::] only if both have
// SO_REUSEADDR, so the wildcard UDP socket sets that option. This would let another program share
// the port and receive the agent's packets, which two measures prevent. First, an exclusive bind on
// loopback checks that no other program has the port already. Second, on Linux and in a pool with a
// secret, an additional socket keeps others from binding it later (see reservePort). A socket that
// is bound to a specific address is exclusive, and needs neither measure.
//
// The beacon must bind to its group's address. Package net would bind it to the wildcard address
// instead, where it would receive the agent's packets.
//
// # Goroutines
//
// Open starts one goroutine that accepts connections. Each stranger has its own goroutine until it
// is passed on or closed. Close stops all of them and waits for them.
package port
