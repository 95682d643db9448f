// Package rotation keeps an agent's secret up to date, and reloads its certificates.
//
// `scagent secret rotate` replaces the secret in one agent's file. That agent notices the change
// and announces it by gossip. Every other agent then fetches the new secret from a member that may
// submit, over TLS authenticated with the old secret. Agents that were down fetch it when they come
// back, as long as the old secret is still valid.
//
// Agents wait before they encrypt gossip with the new key, to give the others time to learn it. An
// agent that hasn't learned it by then can still be reached over TCP.
//
// An agent whose secret is replaceable also adopts an unrelated secret from its file, which is how
// all agents of a host follow it into a pool (replaceable.go).
package rotation
