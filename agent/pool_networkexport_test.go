package agent

import "github.com/scagent/scagent/agent/port"

// PortStats returns the counters of the agent's port.
func (a *Agent) PortStats() port.Stats { return a.port.Stats() }
