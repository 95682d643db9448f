// Package doctor finds out why a node does not see another one, or gets no work.
// It is no part of the stable API.
//
// An Asker connects to an address and identifies the program there (ask.go). PathMTU measures
// whether packets of the size of gossip reach a host (path.go). OpenPort returns the command that
// opens a port in this host's firewall (firewall.go).
//
// The caller collects these observations in a Here and in a Peer for each other node. Judge turns
// them into findings with remedies (judge.go). It uses nothing else, so each cause can be
// tested without a network.
//
// This package connects only to addresses that the caller names.
package doctor
