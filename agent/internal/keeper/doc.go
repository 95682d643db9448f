// Package keeper replicates a pool's jobs on one or three hosts, called keepers.
//
// Together, the keepers run one extra member of the pool, named "pool". Comments call it the
// keepers' node. It is an ordinary agent with the master role, whose journal is replicated with
// Raft (go.etcd.io/raft). It runs on the leader, through Config.Lead. When the leader is lost, the
// next leader starts the same agent from its own copy of the data, just as if that agent had
// restarted. The master knows nothing about keepers: it simply uses a Term as its journal.
//
// # Records
//
// A keeper's copy of the data is called its replica. One journal.Journal contains both the master's
// records and the part of the Raft log that hasn't been applied yet (storage.go). Each log entry is
// a list of records. A keeper that is too far behind gets a copy of all records (copy.go), and the
// leader retains the entries that follow that copy until the receiver has them (tail.go).
//
// # Files
//
// A file is on disk on a majority of the keepers before any record refers to it (spread.go). All
// files are in a replicated list, and each keeper fetches the ones that it lacks (files.go). The
// leader removes a file from the list when the master has dropped it, and the other keepers delete
// a file once it has been off the list for a while. A damaged file is fetched again (repair.go).
//
// # Full disks
//
// A leader that runs out of disk space hands over leadership to a keeper that has more, and a
// keeper that is short of space stays out of an election for the first 8 s (handover.go). A keeper
// doesn't download a file that won't fit (download.go). The master removes finished jobs to free
// space only if a majority is short of it (space.go).
//
// # Changing the keepers
//
// Users choose the hosts that they want as keepers (manage.go), and the leader works towards that
// list (reconcile.go). A host starts as an empty learner with a new Raft ID. Once it has all
// records and files, it becomes a voter, in the same step in which unwanted keepers leave. A keeper
// that has lost its disk, or was restored from a backup, rejoins in the same way.
//
// A replica that may contain the only copy of a job is never deleted, but set aside (aside.go). The
// same goes for a damaged replica that a leader replaces (fault.go), a salvaged replica
// (salvaged.go) and a backup (backup.go). A keeper that starts without its replica remains a keeper
// (nocopy.go).
//
// If two sets of keepers meet, both keep running, and reports list them both (sets.go).
//
// The user can also end the keepers, so that the pool has none. A former keeper that was off at the
// time finds out from the last keepers (ended.go, witnesses.go): while it has no leader, it asks
// its fellow keepers and up to eight other members every 2 s whether its keepers have ended.
//
// The leader accepts only jobs that every keeper's release can run (release.go). After a rollback,
// a leader that can't read all the records hands over to a newer keeper (yield.go).
//
// # Slow networks
//
// Heartbeats and votes don't queue behind log entries (lane.go). Timeouts grow with the measured
// round-trip time (distance.go). When a file has changed, only the missing chunks are transferred,
// and an interrupted download resumes (bases.go, blob.Store.Download).
//
// # Trust
//
// Keepers talk over HTTP on the agent's port. The routes are described at [Keeper.Handler], in
// transport.go. The code that serves that handler must admit only nodes that may submit jobs.
// Requests that carry Raft messages, records or files must also prove that the sender has the key
// of the keepers' node.
//
// # The replica on disk
//
//   - pool/journal/pool is a journal with the records of the keepers' node, and this package's own
//     records, whose kinds start at 48.
//   - pool/blobs contains the files.
//   - pool/blobs-bases contains links to earlier files that can supply chunks.
//   - pool/tmp contains the other files of the keepers' node, and is emptied each time that node
//     starts.
//
// The replica's settings include the release that each keeper last reported.
//
// entry.go gives the layout of a Raft log entry, whose format version is 1. Records of kind 49
// occur only in log entries, and contain new settings as JSON.
package keeper
