// Package worker runs the task attempts that masters offer to this node.
//
// An attempt is one execution of a task, and a link is the connection to a master. A [Worker]
// checks each offered task against its policy (Config.Check), and starts the attempt at once if
// enough slots are free. Otherwise the attempt is queued, and the owner who is using the fewest
// slots goes next (slots_fairshare.go). The [Runner] for the task's kind runs the attempt, and its
// slots stay in use until the runner returns. Output is streamed back over the link (output.go),
// and the outcome is kept until the master acknowledges it. attempt_stop.go lists the reasons for
// stopping an attempt, and their precedence.
//
// Each master counts resources such as GPUs for its own tasks, and the worker counts them again
// across all masters. The master gets a start message only if the attempt is still running after a
// millisecond.
//
// # Topics
//
// Files on the same topic share a name prefix:
//
//	attempt     running one attempt, stopping it, and its outcome; scagent exec
//	slots       the queue, fair shares, resources, lending slots to nested calls
//	input       fetching inputs, ahead of time or on demand
//	prepare     the time before a program starts
//	output      standard output and error; the spool on disk
//	checkpoint  sending checkpoints to the master
//	orphan      attempts without a link to their master
//	shutdown    attempts while the agent stops
//	host        a host that is vacated, paused or unavailable
//	status      lists and counters
//
// # Files
//
// A master announces the tasks that it will probably offer next. Package prefetch downloads the
// inputs of announced and queued tasks while other attempts run. An attempt's output files stay in
// the store until the outcome is acknowledged. The master fetches them after the slots are freed,
// and limits how many are waiting. Files use their own connections, so they never delay a message.
//
// Checkpoints are transferred in the same way while the attempt runs, and its outcome waits for the
// last one (checkpoint.go). A stopping agent waits for that transfer for up to 30 seconds beyond
// the task's grace period. Without a link, the worker keeps the newest checkpoint. If the job won't
// survive a restart of its master, the checkpoint is kept only as long as an outcome.
//
// # When the host's user needs the machine
//
// List describes the running attempts of all masters. Vacate sends them back to their masters,
// which run the tasks elsewhere, and rejects new offers until Reopen. After SetAvailable(false),
// the worker starts only forced attempts and calls that its own functions are waiting for.
//
// # When a link breaks
//
// Attempts continue. On the next link, the master lists the attempts that it still wants, and the
// worker stops the others. The worker resends missing output and unacknowledged outcomes. A master
// that has stored the task on disk may restart and lose all output, so the worker spools that
// output to its own disk until the outcome is acknowledged (output_replay.go).
//
// If the master does not come back, the worker gives up these attempts after Config.Lease:
//
//   - queued attempts,
//   - running attempts of at-most-once tasks, unless their terms have a longer lease
//     (orphan_lease.go),
//   - attempts whose caller is waiting (Task.Awaited), and their outcomes.
//
// Other attempts of detached jobs run to completion. Their output goes to the spool and then to a
// bounded overflow buffer, and their outcomes are kept for Config.KeepDetached. The worker stops
// all remaining attempts and drops their outcomes after Config.KeepOutcome, or later if the master
// waits longer (orphan.go). Expel ends all attempts of a master at once.
//
// # When this agent is killed
//
// Running attempts are lost. Outcomes survive if the master has stored the task on disk
// (Offer.Durable), unless the task belongs to a batch that isn't detached. The worker writes them
// to its journal, with any output that is not in the spool, and keeps them until they are
// acknowledged or Config.Retain expires (Config.KeepDetached for a detached job). After a restart,
// it sends them on the master's next link. That includes attempts that the master has given up on,
// since their outcomes may make another attempt unnecessary.
//
// The worker sends a result without waiting for the write. If it is killed before the write
// completes, the outcome is lost unless the master has already received it. When the disk is full,
// outcomes are kept only in memory. When the stored outcomes exceed their limits, the oldest is
// removed from disk. If its master isn't connected and its job isn't detached, it is dropped from
// memory too. An outcome with files is written after those files, and only if it isn't acknowledged
// within a second. Retain does not apply to it, since the files take up space.
//
// # Goroutines
//
// Each running attempt has a goroutine, which goes on to run the next queued attempt. Messages are
// handled on their link's goroutine, and never block. Close waits for all goroutines, except for a
// runner that ignores its context. Its error then lists the task, and the function if there is one.
package worker
