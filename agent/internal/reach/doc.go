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
// A relay queues 64 packets for a slow node.
//
// # Addresses and time limits
//
// The Connector reads the network interfaces every 5 s and announces changes (endpoints.go). It measures
// the round trip to a member by the TLS handshake of each connection, or by the TCP handshake without a
// secret. Its time limits grow with that distance, see membership.Pool.TravelTime.
//
// # Routes
//
// These routes are on the node's port, below /scagent/v1/. docs/internals/protocol.md lists the packages with further
// routes.
//
//   - GET document/DIGEST: the document with this digest as JSON, or 404; a node has its own and those that it has
//     fetched
//   - GET node: the process that runs here, {"id","boot","name"}; scagent doctor also reads the clock from the header
//     Date
//   - GET open-jobs: the PoolJob of the HTTP API for each open job of this node
//   - POST usage: for a JSON array of ids, the TaskUsage of the HTTP API for each of these tasks that has a process
//     here
//   - POST reach: {"open":["ip:port",…]}: where the caller accepted a connection, of its announced addresses and the
//     source of the request
//   - GET cache, DELETE cache: this node's HostCache of the HTTP API; DELETE first removes the unused entries
//   - POST mounts: for the mounts of a task, a reason as in left_out_workers; its code is empty if this node has no
//     objection
//   - POST project-path: the same for {"project":…,"in_image":…}: why a task would not see the submitter's path
//
// Routes about one task or run answer like the HTTP API, for those that were submitted to this node. The header
// Scagent-Node has the id of the caller, and the response ends when that node leaves the pool.
//
//	GET     tasks/ID, tasks/ID/output, tasks/ID/files/HASH, runs/ID, runs/ID/events
//	POST    tasks/ID/cancel, tasks/ID/change, tasks/ID/remake, tasks/ID/temp, tasks/ID/receipt, tasks/ID/forget
//	DELETE  tasks/ID/outputs
//
// With GET runs/ID, the header Scagent-Consumer names a job of the caller that takes the files of the run. The owner
// stores the id, and asks for the state of that job before fetched files may be removed.
//
// # Formats
//
// Three messages of gossip have their layouts beside their code: the announcement of a run (announce.go), the call
// (message.go) and the meeting (meet.go).
//
// POST /scagent/v1/meet/TOKEN?node=ID makes a relay ask the named node for a connection. The relay joins the next two
// connections that begin with 0x5D and this token (32 hexadecimal digits), if both arrive within 5 s.
//
// A node that others cannot reach connects to a relay by POST /scagent/v1/relay with Upgrade: scagent-relay/1. A full
// relay answers 503. After 101, the two exchange frames (carrier.go). Each end sends a frame at least every 3 s, and
// closes the connection after 9 s of silence. A relay forwards only sealed packets, each one once, and at most 300 a
// second of each sender.
package reach
