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
// leader replaces it (fault.go), a salvaged one (salvaged.go) and a backup (backup.go). A keeper that starts without its
// replica stays a keeper (nocopy.go).
//
// Two sets of keepers that meet both go on, and reports name them (sets.go). A former keeper
// that was off during the end of the keepers learns of it from the last ones (ended.go, witnesses.go).
//
// A keeper without a leader asks the members whether its keepers have ended, eight members every 2 s.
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
//
// # Routes
//
// Keepers use these routes below /scagent/v1/keep/. Errors have the form of the HTTP API.
//
//   - POST status: the host's newest format, free space and, on a keeper, the state of its replica
//   - POST change: at the leader: the wanted keepers and their limits
//   - POST assign: from the leader: begin an empty replica with this id of Raft and this key, or give it up for id 0
//   - POST messages: messages of Raft (raftpb.Message), each after its length as a uvarint; entries travel in separate
//     requests, so other messages may overtake them
//   - POST copy: a snapshot message and then all records, in the same frames; see copy.go
//   - GET files/SHA256: a file of the replica, or 507 if it has more bytes than the header Scagent-Room says
//   - POST files/SHA256: fetch this file from the caller
//   - GET files/SHA256/outline, …/chunks, …/listing, POST …/ranges, …/filechunks: parts of a file, as for blobs (package content)
//
// The first three have JSON bodies. The others need the header Scagent-Keeper: the SHA-256, in hexadecimal digits, of
// the key of the member pool and the time of the last recovery in 8 bytes (Unix milliseconds, or 0).
//
// The member pool has the routes about one task or run on its own port, and these, which also answer like the HTTP API:
//
//	GET   tasks, runs, ids/ID, tasks/ID/retry, ready (like /readyz)
//	POST  tasks, batches, tasks/ID/retry
//
// A submission or retry has a random Scagent-Ticket. The leader calls PUT upload/TICKET at the sender before it copies
// the first file. It then accepts the job only after DELETE upload/TICKET has succeeded. If the request breaks between
// the two calls, the sender revokes the ticket, and repeats the request with a new one. A revoked ticket gets 404, so
// no job is accepted twice.
//
// The header Scagent-User names the submitting user. Scagent-Caller has USER@HOST in each forwarded POST: the owner of
// a new job, or the user who cancels one. A renamed host adds its first name in Scagent-First-Host. pool fetches the
// contents of a submission from the caller before it answers.
//
// # The replica on disk
//
// pool/journal/pool is a journal with the records of the member pool, and those of the kinds from 48 on. pool/blobs has
// the files, and pool/blobs-bases has links to earlier ones that can supply chunks. pool/tmp has the other files of
// that member, and is emptied at each of its starts.
//
// The settings of the replica have the release that each keeper has reported last.
//
// entry.go has the layout of an entry of the Raft log, whose format is now 1. Kind 49, which occurs only there, has new
// settings as JSON.
package keeper
