// Package agentlab has the test helpers that the scenarios in agent/internal/scenarios share with those in package agent:
// pools with keepers or removed hosts, clients, and small functions to call. It builds on package agenttest.
package agentlab
