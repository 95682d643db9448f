// Package doctor finds out why a node can't see another one, or gets no work.
//
// An Asker connects to an address and identifies the program there (ask.go). PathMTU checks whether
// packets as large as gossip packets reach a host (path.go). OpenPort returns the command that
// opens a port in this host's firewall (firewall.go).
//
// Doctor.Diagnose collects these observations in a Here for this node, and a Peer for each other
// node. Judge turns them into findings with remedies (judge.go). It relies only on those
// observations, so its findings can be tested without a network.
//
// A diagnosis connects to the addresses that the caller supplies, to some members, and to nodes that
// announce themselves. It doesn't scan the network.
package doctor
