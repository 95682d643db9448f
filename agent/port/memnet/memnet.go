// Package memnet provides the in-memory network that agenttest.Cluster uses. Its types have the
// same methods as the types with the same names in package test/memnet. It is one of scagent's
// building blocks, and isn't meant for direct use, though its exported names stay compatible.
package memnet

import "github.com/scagent/scagent/test/memnet"

type (
	network = memnet.Network
	host    = memnet.Host
)

// Network is an in-memory network, whose links can be cut, delayed and made lossy.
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
