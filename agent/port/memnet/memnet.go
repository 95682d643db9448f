// Package memnet has the earlier names of the types of agenttest.Cluster.Net, so that programs that import it still build.
package memnet

import "github.com/scagent/scagent/test/memnet"

// The types of package test/memnet.
type (
	Network = memnet.Network
	Host    = memnet.Host
	Conn    = memnet.Conn
)

// New returns a network in memory.
func New() *Network { return memnet.New() }
