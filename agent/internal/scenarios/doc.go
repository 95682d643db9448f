// Package scenarios tests whole agents through their public API, mostly in simulated pools. It has no code of its own.
//
// The tests need the build tag integration:
//
//	go test -tags integration ./agent/internal/scenarios
//
// Each file is named after a topic of package agent and a subject, as in keepers_retention_test.go. A scenario that needs
// the agent's private state stays in package agent, with the same tag. Helpers for both are in package agentlab.
package scenarios
