// Package worker runs the attempts that masters offer to this node. It is no part of the stable API, except for the
// types that this exposes.
//
// A Worker has slots. It starts an offered attempt at once if enough slots are free.
// Otherwise the attempt waits in a queue, in which the owner with the fewest slots is next
// (slots_fairshare.go). The Runner of the task's kind runs the attempt. Its output streams back on the link,
// see output. Its outcome is kept until the master has acknowledged it. The slots stay in use
// until the runner has returned. attempt_stop.go has the causes for which an attempt is stopped, and their precedence.
//
// The worker does not know where a task came from. It checks the task against its policy
// (Config.Check) before it accepts an attempt. Each master counts resources such as GPUs for its
// own tasks, and the worker counts them again for all masters. The master gets a start message only
// if the attempt still runs after a millisecond.
//
// # Topics
//
// The name of a file begins with its topic, if that has several files:
//
//	attempt     the run of one attempt, its stop and its outcome; scagent exec
//	slots       the queue, the shares of owners, resources, loans to the calls of functions
//	input       fetching inputs, ahead of time or on demand
//	prepare     the time before a program starts
//	output      standard output and error; the spool
//	checkpoint  copies on their way to the master
//	orphan      attempts without a link to their master
//	shutdown    attempts while the agent stops
//	host        a host that is vacated, paused or unavailable
//	status      lists and counters
//
// # Files
//
// A master announces the tasks that it will probably offer next. Package prefetch fetches their inputs, and those of
// queued attempts, while other attempts run. The files that an attempt has made stay in the store until the ack, and
// the master fetches them after the slots are free. It limits how many wait. Files have connections of their own, so
// no message waits behind them.
//
// The copies of a checkpoint travel in the same way while the attempt runs, and its outcome waits for the last one (checkpoint.go).
// An agent that stops waits for that copy up to 30 s beyond the grace of the task. Without a link, the worker keeps the
// newest copy. If the job does not survive a restart of its master, the copy stays only as long as an outcome.
//
// # The user of the host
//
// List describes the running attempts of all masters. Vacate sends them back to their masters, which run the
// tasks elsewhere, and rejects all offers until Reopen. After SetAvailable(false), only forced
// attempts start.
//
// # When a link breaks
//
// Attempts continue. On the next link, the master names the attempts that it still wants, and
// the worker stops the others. It sends again the output that the master has not received, and
// the outcomes that were not acknowledged. If the master has the task on disk, it may restart and lack all output.
// So the worker keeps that output until the ack, in a spool on its disk (output_replay.go).
//
// If the master does not come back, the worker gives up these attempts after Config.Lease:
//
//   - queued attempts,
//   - running attempts of at-most-once tasks, unless their terms have a longer lease (orphan_lease.go),
//   - attempts whose caller waits (Task.Awaited), with their outcomes.
//
// Other attempts of detached jobs run to their end. Their output goes to the spool and then to a bounded overflow,
// and their outcomes wait for Config.KeepDetached. The worker stops the remaining attempts, and
// drops their outcomes, after Config.KeepOutcome, or later if the master waits longer (orphan.go).
// Expel ends all attempts of a master at once.
//
// # When this agent is killed
//
// Running attempts are lost. Outcomes survive if the master has the task on disk
// (Offer.Durable): the worker writes them to its journal, with the output that is not in
// the spool, and keeps them until the ack or for Config.Retain. After a restart it
// sends them on the next link from the master. That includes attempts that the master has
// given up, since their outcomes may make another attempt unnecessary.
//
// The worker sends the result without waiting for the write. If it is killed before the write
// ends, the outcome is lost, unless the master has received it by then. When the disk is full,
// outcomes are kept in memory only, like those of other tasks. When the stored outcomes exceed
// their bounds, the oldest is removed from the disk. If there is no link to its master, it is
// dropped from memory too, unless its job is detached. An outcome that names files is written after its
// files, and only if its ack takes more than a second. Retain does not apply to it, since the files take room.
//
// # Goroutines
//
// Each running attempt has a goroutine, which afterwards runs the next queued attempt. Messages are
// handled on the goroutine of their link, and never block. Close waits for all goroutines, except for a
// runner that ignores its context. Its error then names the task, and the function if it is one.
package worker
