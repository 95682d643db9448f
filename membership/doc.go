// Package membership describes the hosts in a pool, and keeps track of them as they join, change
// and leave.
//
// A program gets these values from its agent (see package agent), and needs only a few names from
// this package:
//
//   - [Member] describes one host: its name, roles, slots and data. Agent.Members returns the
//     current list, and Agent.Self returns your own entry.
//   - [Role] says what a member does, for example [RoleWorker]. Set your own roles in
//     agent.Config.Roles.
//   - [Status] says whether a member is still in the pool.
//   - [Change] reports that a member joined, changed, left or failed. Agent.WatchMembers yields
//     these.
//   - [Event] is what the callback agent.Config.OnEvent receives.
//
// For example, this loop keeps a map of the workers up to date, given an agent a:
//
//	workers := map[string]membership.Member{}
//	for c := range a.WatchMembers(ctx) {
//		if c.Member.Status.Present() && c.Member.Has(membership.RoleWorker) {
//			workers[c.Member.ID] = c.Member
//		} else {
//			delete(workers, c.Member.ID)
//		}
//	}
//
// Most other names, including [Pool] and [Config], are marked as being for scagent's own use.
//
// # Members
//
// A member, also called a node, is an agent in the pool. Its id survives restarts, unless the
// agent is temporary. Its name is only for display, and need not be unique.
//
// Members probe each other. One that misses a probe becomes [Suspect], and is marked [Failed]
// unless it shows within some seconds that it is alive. One that announces its departure is marked
// [Left]. By default, a member that left stays in the list for a minute. A failed member stays for
// an hour, and the others keep trying to reach it for 72 hours.
//
// Each agent has its own copy of the member list, so agents can briefly disagree. If the network is
// partitioned, the parts of the pool usually reunite within half a minute after it heals.
//
// # How it works
//
// The rest of this comment is for people who work on scagent.
//
// Gossip uses hashicorp/memberlist 0.7, protocol version 2, without memberlist's own compression
// and encryption. Only this package and membership/internal/guard import memberlist. These files
// explain the design and the wire formats:
//
//   - pool.go: the life cycle, the goroutines and the locks
//   - roster.go, dead.go and removed.go: restarts, failures and removed members
//   - meta.go and document.go: what a node announces about itself, and how others fetch what
//     doesn't fit into gossip
//   - figures.go and survey.go: how busy slots and load are shared
//   - endpoints.go, route.go and relay.go: addresses, and relays for nodes that can't be reached
//     directly
//   - seedloop.go and peers.go: joining the pool, and finding lost members again
//   - census.go and sync.go: detecting and repairing what gossip has missed
//   - surge.go, overload.go and lull.go: saving work when the pool grows quickly, the host is
//     overloaded, or there is no news
//   - message.go: scagent's own messages inside gossip
//
// In a pool with a secret, packets are encrypted as described in package seal.
//
// # Trust
//
// Without a secret, any host that can send packets to a node can impersonate any member, unless a
// lower layer prevents it. This package only limits the damage. Package guard parses all packets
// and streams, including responses, before memberlist does, and passes on only what memberlist
// itself would send, within limits. It rejects compressed, encrypted and nested messages, numbers
// that would overflow, lengths of gigabytes, and requests that would make this node send packets to
// third parties.
//
// The victim of a forged death message refutes it within a second, and a forged leave message
// can't remove a live member. [Stats] counts rejected input by reason. The tests in attack_test.go
// list the known attacks.
package membership
