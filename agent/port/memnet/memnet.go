// Package memnet has the network in memory of agenttest.Cluster. Its types are part of the stable API, and have the
// methods of the types of package test/memnet with the same names. Its import path is no part of the stable API.
package memnet

import "github.com/scagent/scagent/test/memnet"

type (
	network = memnet.Network
	host    = memnet.Host
)

// Network is a network in memory, whose cables can be cut, delayed and made lossy.
type Network struct{ *network }

// Host is a process on a machine of a Network. It implements port.Network.
type Host struct{ *host }

// Conn is a connection between two hosts.
type Conn = memnet.Conn

// New returns a network without machines.
func New() *Network { return &Network{memnet.New()} }

// Host returns the process on the machine with address ip, and creates the machine if necessary.
func (n *Network) Host(ip string) *Host { return &Host{n.network.Host(ip)} }

// Another returns another process on the same machine.
func (h *Host) Another() *Host { return &Host{h.host.Another()} }
