// Package membership maintains the list of nodes in a pool. It is no part of the stable API, except for the types
// that this exposes.
//
// A Pool represents this node's membership. It gossips with the other nodes through hashicorp/memberlist, which
// no other package of this module imports, and presents them as Member values:
//
//	p, err := membership.New(config) // checks config, opens nothing
//	err = p.Start(ctx)               // joins in the background
//	for _, m := range p.Members() { ... }
//	err = p.Leave(ctx)               // tells the others that this node leaves
//	err = p.Close()
//
// Config requires a listener for streams, a socket for packets and a dial function. Package agent/port provides
// them for the network, and test/memnet in memory for tests.
//
// # Members and processes
//
// A member is a node, identified by an id that survives restarts. Names are for display and need not be unique.
//
// A process is one start of a node. In memberlist each process is a node of its own, named "<id>.<boot>", so
// restarts cause no conflicts. If several processes of one host have the same id, the pool lists the one with the
// newest boot. If they run on different hosts, the state directory was copied: the pool lists the oldest, and
// Pool.Copies returns the others.
//
// A member is Alive, Suspect, Failed or Left. A Suspect did not answer a probe. It counts as failed unless it
// refutes the suspicion within some seconds. Alive and Suspect members count as present. memberlist has no
// callbacks for suspicions, and does not report reliably whether a dead node has left. The guard, which checks all
// packets, therefore detects suspicions in them, and nodes that leave send a message of this package (mailLeave).
// A node that was cut off has found healthy members dead, so its death reports count only as suspicions (dead.go).
//
// A member that left is listed for a minute. A failed member is listed for an hour, and this node tries to reach
// it for 72 hours. ForceLeave removes it at once. The removal is gossiped; members that were partitioned learn of
// it through their next push/pull (removed.go).
//
// # Metadata and documents
//
// Gossip carries at most 512 bytes of metadata per node; meta.go describes the format. A node announces changes at
// most once a second, and in a small pool to each member directly (direct.go).
//
// A node's Document contains the user's data, facts about the host, and what tasks the node can run.
// A small document is part of the metadata. Otherwise the metadata contains only its digest, and the other members
// fetch the document over HTTP from its owner (Pool.DocumentHandler). Each member fetches only a few documents at a
// time and delays its requests randomly. Until it has the document, Member.DocumentKnown is false.
//
// # Figures
//
// The busy slots and the load of a node change by the second. Only a pool of up to eight members gossips each change.
// In a larger one a node asks the workers when it needs their figures (Pool.AskFigures), and otherwise learns those of
// one member with each probe. figures.go has the details.
//
// # Addresses and relays
//
// The address of a node in memberlist derives from its id and never changes. Its real endpoints are in its metadata
// (endpoints.go), and route.go chooses among them. In a pool with a secret, a packet also goes through relays if
// nothing has come directly from its receiver for 30 s (relay.go). The receiver drops the second copy as a replay.
//
// The Pool estimates the round trip to each member as the median of the last three measurements. Callers add
// Pool.TravelTime, six such round trips, to their short time limits.
//
// # Joining and rejoining
//
// A node tries its seeds until they answer, without a time limit, and again when it is alone. It also tries to reach
// absent members, with a separate backoff for each. Every ten seconds it tries at least one of them regardless of
// backoff. The parts of a partitioned pool therefore reunite at most half a minute after the partition heals.
// Config.PeersFile preserves the known members across restarts.
//
// Gossip carries only some dozens of announcements a second. While a pool grows quickly, nodes therefore repeat each
// new member only three times (surge.go). One loop repairs what gossip has missed (sync.go). Each ack carries a
// checksum of the members and their metadata (census.go). After members have joined, or if the ack of a probe shows a
// gap, a node compares its checksum with those of random members. If a difference lasts, it performs a push/pull, in
// which two nodes exchange their full state. An overloaded host probes and compares less often (overload.go).
//
// # Rest
//
// Without news, the rounds of gossip pause (lull.go). The node then wakes for its own probe, and to answer those of
// others. Periodic work shares the wake-up of the probe (Pool.UntilBeat).
//
// # Trust
//
// Without a secret, any host that can send packets to a node can impersonate any member, unless a layer below this
// package prevents it. This package limits the damage. Package guard parses all packets and streams, including
// responses, before memberlist does. It passes on only what memberlist itself would send, within limits. It rejects
// compressed, encrypted and nested messages, numbers that would overflow, lengths of gigabytes, and requests that
// would make this node send packets to third parties. The victim of a forged death message refutes it within a
// second, and no node can declare that another one left. Stats counts rejected input by reason. The tests in
// attack_test.go list the known attacks.
//
// # Goroutines
//
// Start starts these goroutines, and Close waits for them. Close cannot wait for memberlist's own goroutines; the
// last of them ends some seconds later.
//
//	viewLoop       applies changes of the roster, and expiry, to the view
//	notifier.run   calls OnEvent
//	mail.deliver   calls OnMessage
//	announceLoop   gossips changed metadata
//	seedLoop       tries seeds
//	rejoinLoop     tries absent members; saves the peers file
//	syncLoop       repairs the members and metadata that gossip has missed
//	transport      reads packets; accepts streams
//	documents      one goroutine for each document being fetched
//	survey         asks the workers for their figures, on demand
//
// # Locking
//
// memberlist calls delegate.go, mostly while it holds its own lock. These callbacks only change the roster, which
// Pool.mu guards. Readers use the view, which has a separate lock, so that they cannot delay gossip.
package membership
