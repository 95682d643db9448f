// Package reach connects to other nodes, including nodes that accept no incoming connections.
//
// Many firewalls, such as those on desktops and cloud hosts, allow outgoing connections but not
// incoming ones. A Dialer therefore tries both directions. It dials the node, and if there is no
// answer soon, it also asks the node to connect back. That request is sent by gossip, or over a
// link, which is the long-lived connection that carries tasks between two nodes. The caller uses
// the resulting connection as if it had dialed it (see port.Expect). The Dialer remembers such
// nodes and asks them immediately the next time, so that later connections are as fast as to any
// other node.
//
// If neither node accepts connections, both connect to a Relay, which joins the two connections.
// Any member that both can reach can act as the relay, if its ConnectorConfig.Relays is set. A node
// that accepts no connections also has a Tether: permanent connections to two relays, which carry
// its gossip packets.
//
// A Connector combines these parts for a node. Access decides which hosts may connect to the node,
// and a Server serves them on its port. Members also test whether they can connect to each other
// (probe.go).
//
// # Relays
//
// Only pools with a secret have relays. A node lists its two relays in its metadata, and prefers
// trackers. TLS runs end to end, so a relay can't read the connections that it joins (meet.go). A
// relay queues up to 64 packets for a slow node.
//
// # Addresses and timeouts
//
// The Connector announces a change of the host's network addresses within 5 s (endpoints.go). It
// measures the round-trip time to a member from the TLS handshake of each connection, or from the
// TCP handshake in a pool without a secret. Its timeouts grow with that time (see
// membership.Pool.TravelTime).
//
// # Routes
//
// These routes are on the node's port, below /scagent/v1/. Other routes are described in package
// session, and in the packages that docs/internals/protocol.md lists.
//
//   - GET document/DIGEST returns this node's current member document as JSON, or 404 if that
//     document has another digest.
//   - GET node identifies the process that is running here, as {"id","boot","name"}. scagent doctor
//     also reads the node's clock from the Date header.
//   - GET open-jobs returns the HTTP API's PoolJob for each of this node's open jobs.
//   - GET reservations returns a tasks.ResourceUse for each resource that tasks have reserved here.
//   - POST usage takes a JSON array of task ids, and returns the HTTP API's TaskUsage for each task
//     that has a process here.
//   - POST reach tries to connect to the caller at its announced addresses and at the request's
//     source address. It returns the ones that worked as {"open":["ip:port",…]}.
//   - GET cache and DELETE cache return the HTTP API's HostCache for this node. DELETE first
//     removes the unused entries.
//   - POST mounts takes a task's mounts, and returns a reason in the format of left_out_workers.
//     Its code is empty if this node has no objection.
//   - POST project-path does the same for {"project":…,"in_image":…}, and says why a task wouldn't
//     see its project at the submitter's path.
//   - POST host takes the HTTP API's HostChange, applies it to this node, and returns a HostOutcome.
//
// The following routes respond like the HTTP API, for tasks and runs that were submitted to this
// node. The header Scagent-Node gives the caller's id, and the response ends if that node leaves
// the pool.
//
//	GET     tasks/ID, tasks/ID/output, tasks/ID/outputs, tasks/ID/files/HASH
//	GET     runs/ID, runs/ID/events, runs/ID/checkpoints, runs/ID/setups, runs/ID/report
//	POST    tasks/ID/cancel, tasks/ID/change, tasks/ID/remake, tasks/ID/temp, tasks/ID/selection
//	POST    tasks/ID/receipt, tasks/ID/forget
//	DELETE  tasks/ID/outputs
//
// With GET runs/ID, the header Scagent-Consumer identifies a job of the caller that uses the run's
// files. The owner stores that id, and checks the job's state before it allows downloaded files to
// be removed.
//
// # Formats
//
// Three gossip messages have their layouts next to their code: the announcement of a run
// (announce.go), the call, which asks a node to connect back (message.go), and the meeting, which
// asks it to connect to a relay (meet.go).
//
// POST /scagent/v1/meet/TOKEN?node=ID makes a relay ask that node for a connection. The relay joins
// the next two connections that begin with 0x5D and this token (32 hexadecimal digits), if both are
// made within 5 s.
//
// A node that others can't reach connects to a relay with POST /scagent/v1/relay and Upgrade:
// scagent-relay/1. A full relay responds with 503. After a 101, the two exchange frames
// (carrier.go). Each end sends a frame at least every 3 s, and closes the connection after 9 s of
// silence. A relay forwards only sealed packets, each of them once, and at most 300 a second per
// sender.
package reach
