// Package reach connects to nodes, also to those that accept no connections.
//
// Many firewalls, for example of desktops and cloud hosts, allow outgoing connections but no
// incoming ones. A Dialer therefore tries both directions. It dials the node. If there is no answer
// soon, it also asks the node to connect to this one, by a message on a link or by gossip. The
// caller uses that connection as if it had dialled it, see port.Expect. The Dialer remembers such
// nodes and asks them at once the next time, so that further connections take no longer than to
// other nodes.
//
// If neither node accepts connections, both connect to a relay, and the relay joins the two
// connections. Any member to which both can connect can be the relay, see Relay. A node that
// accepts no connections has a Tether: permanent connections to two relays, which carry gossip
// packets for the node.
//
// A Connector combines these parts for a node. Access decides which hosts may connect to the node, and a
// Server serves them at its port. Members test for each other whether connections arrive (probe.go).
//
// # Relays
//
// Only pools with a secret have relays. The metadata of a node names its two relays, and trackers are
// preferred. TLS runs from end to end, so a relay cannot read the connections that it joins (meet.go).
//
// # Addresses and time limits
//
// The Connector reads the network interfaces every 5 s and announces changes (endpoints.go). It measures
// the round trip to a member by the TLS handshake of each connection, or by the TCP handshake without a
// secret. Its time limits grow with that distance, see membership.Pool.TravelTime.
package reach
