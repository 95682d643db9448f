// Package backup copies the state directory of a running agent.
//
// The agent sends a tar archive (archive.go), and the command unpacks it with its own user's
// permissions (destination.go). The copy contains the journal's records at a single moment and the
// files that they refer to, so an agent starts from it as it would after a crash. A keeper's backup
// also contains the pool's jobs. The copied journals are marked, so that the master and the keeper
// know that they are starting from a backup and may have missed later events.
//
// A backup omits streams of standard input, which don't survive a restart anyway. It includes only
// the queue of the agent's current identity, even if the state directory has queues of other
// identities.
package backup
