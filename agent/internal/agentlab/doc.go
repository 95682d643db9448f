// Package agentlab provides the test helpers that agent/internal/scenarios shares with the tests of
// package agent: pools with keepers or removed hosts, clients, and small functions to call. It
// builds on package agenttest.
package agentlab
