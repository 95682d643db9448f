// Package rotation keeps the secret of an agent up to date, and reloads its certificates.
//
// `scagent secret rotate` replaces a secret in the file of one agent. That agent notices
// the change and announces it by gossip. Each other agent fetches the new secret from a
// member that may submit, over TLS with the old secret. Agents that were down fetch it when
// they are back, as long as the old one is valid. Agents encrypt gossip with the new key only
// after a wait in which the others learn it. An agent that has not learned it by then can still
// be reached over TCP.
package rotation
