// Package keeper replicates the jobs of a pool on one or three hosts, the keepers.
//
// The keepers run one more member together, named pool. It is an ordinary agent with the role master, whose journal
// is replicated by Raft (go.etcd.io/raft). The leader runs it, see Config.Lead. When the leader is lost, the next one
// starts the same agent from its own copy, as a restarted agent does. The master does not know of the keepers: a Term
// is its journal.
//
// # Records
//
// Each keeper has one journal.Journal with the records of the master, and with the part of the log of Raft that is not
// applied yet (storage.go). An entry of the log is a list of records. A keeper that is too far behind gets a copy of all
// records (copy.go). The leader keeps the entries that follow a copy until its receiver has them (tail.go).
//
// # Files
//
// A majority has a file on disk before a record names it (spread.go). A replicated list names all files, and each
// keeper fetches those that it lacks (files.go). The leader removes a file from the list when the master has dropped it.
// The others remove a file that has not been listed for a while. A damaged file is fetched again (repair.go).
//
// # Full disks
//
// A leader without room hands the lead over, and does not stand in the next election (handover.go). A keeper downloads
// no file that does not fit (download.go). The master removes ended jobs only if a majority lacks room (space.go).
//
// # Changes
//
// Users name the wanted keepers (manage.go), and the leader works towards that list (reconcile.go). A host begins as
// an empty learner with a new id of Raft. It becomes a voter when it has all records and files, in the same step in
// which others leave. The same happens to a keeper that has lost its disk, or was restored from a backup.
//
// A replica that may have the only copy of a job is never deleted, but set aside (aside.go). So is a damaged one, when a
// leader replaces it (fault.go), and a salvaged one (salvaged.go). A keeper that starts without its replica stays a
// keeper (nocopy.go). Two sets of keepers that meet both go on, and reports name them (sets.go). A former keeper
// that was off during the end of the keepers learns of it from the last ones (ended.go, witnesses.go).
//
// The leader accepts only the jobs that the release of each keeper can run (release.go). After a rollback, a leader that
// cannot read all records yields the lead to a newer keeper (yield.go).
//
// # Slow lines
//
// Heartbeats and votes do not wait behind entries (lane.go). Time limits grow with the measured round trip (distance.go).
// Of a changed file only the missing chunks travel, and a broken download continues (bases.go, blob.Store.Pull).
//
// # Trust
//
// Keepers talk over HTTP on the port of the agent (transport.go). The caller lets only nodes through that may submit.
// Requests that read or change the replica must also prove that the sender has the key of the member pool.
package keeper
