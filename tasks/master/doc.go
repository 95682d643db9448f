// Package master queues tasks, assigns them to workers, retries them and stores their results.
//
// A task belongs to the master to which it was submitted. Only that master changes its state, so
// masters never have to agree with each other.
//
// # Terms
//
//   - A [Run] is one submission, with one or more tasks (submit_intake.go).
//   - A [Batch] is a run that receives its tasks over time, as in "scagent map". It is attended if
//     it depends on a connected client, and detached otherwise.
//   - A round is a run that retries tasks of an earlier run. A [Job] presents the first run and its
//     rounds as one.
//   - An attempt is one execution of a task on one worker. Each attempt has a higher number than
//     the previous one.
//   - A link is the connection to a worker, and a spec is an encoded task.
//   - A [Follower] streams the output and results of a run to a client.
//   - A durable run is one that is stored in the journal. Every run has a form, which selects how
//     it is stored and delivered (run_form.go).
//
// # Topics
//
// Files are named topic_subject.go. A file without a subject contains the core of its topic:
//
//	master      configuration, locking, the tasks in memory, periodic audits, counts of open jobs
//	submit      turning a submission into a run: duplicates, targets, waiting for workers
//	run         phases and forms of runs; pacing, halting, changes, cancellation; results
//	batch       adding tasks, storing and paging them in blocks; clients that detach or rejoin
//	job         a run with its rounds; retries that a user requests
//	pending     runs that wait for other jobs, a start time or workers
//	timetable   schedules, which start runs periodically
//	task        phases and blockers of tasks; the backoff before an automatic retry
//	limit       shared limits (-limit), and how attempts count against them
//	attempt     offers, messages from workers, verdicts; parallel attempts and hedging
//	prepare     waiting for inputs, setups and images; failed setups; moving to a faster worker
//	worker      known workers and their links; unreachable, unavailable, untrusted, expelled ones
//	output      standard output and error: followers and transcripts
//	files       output files: downloading them, passing them to later jobs, removing them
//	temp        files that stay on workers, and recreating lost ones
//	checkpoint  saved states of tasks
//	reuse       reusing the results of equal tasks
//	journal     recording runs and attempts; restoring them after a restart
//	retention   removing ended runs and delivered results; full disks
//	status      lists, lookups, summaries, metrics, reasons for waiting
//
// Tests add two topics: helpers contains their cluster and fakes, and sim simulates pools with
// random faults.
//
// # Phases
//
// Tasks, runs and attempts are state machines, each with a transition table and a single function
// that changes the phase:
//
//	task     life.Phases      task.move (task_phase.go)
//	run      life.RunPhases   Run.moveLocked (run_phase.go)
//	attempt  schedule.Steps   schedule.Scheduler.Advance
//
// A task that waits outside the scheduler is blocked. Its blocker reports the reason and ends the
// wait (task_blocker.go).
//
// # Running a task
//
// Package schedule decides which worker runs which task, and when. The master informs it about
// workers and tasks, and carries out its actions (attempt_offer.go), dialling workers as needed
// (worker_links.go). An at-most-once task must be offered, accepted and then granted before it
// starts, so the master knows that it can't have run without a grant.
//
// When an attempt ends, package internal/life decides what happens next, and attempt.finish applies
// that verdict (attempt_verdict.go).
//
// An attempt doesn't end just because its worker is silent. The master keeps dialling
// (worker_unreachable.go) and starts a further attempt in parallel (attempt_further.go), as it does
// for stragglers (attempt_hedging.go). The first success wins. Package internal/patience makes
// these decisions, and worker_ownoutage.go detects whether the master itself is cut off. Clients
// see one attempt at a time (attempt_shown.go).
//
// # Persistence
//
// With a [Journal], whatever must survive a restart is written before it takes effect
// (journal_runledger.go):
//
//   - a run, before Submit returns
//   - an attempt, before it is sent
//   - a grant, before the attempt may start
//   - a result, before any client sees it and before the worker may forget it
//
// During these writes, the attempt's step is recording, granting or ending. Ephemeral tasks are
// never written, nor are the tasks of a Batch without Options.Durable.
//
// An attended batch doesn't wait for most of these writes. Its client sees each result before it
// is stored (journal_batchledger.go). Its attempts are recorded only if it is rejoinable, and a
// first attempt may then be sent before its record is written (journal_lateattempts.go).
//
// Package internal/record defines the formats. [New] reads the journal (journal_restore.go), and
// [Master.Resume] then dials the workers that had attempts, so that the attempts continue.
//
// Ended tasks are removed from memory first (master_memory.go), and from the disk later, or early
// if the disk is full (retention_fulldisk.go).
//
// # Output
//
// A result contains the head and tail of each output stream (package internal/output), and a
// transcript stores the rest (output_transcripts.go). A Follower receives every byte. If the
// submitter's follower stops reading, the attempts have to wait. Followers that attach later read
// the transcripts instead (output_latefollower.go).
//
// # Locking
//
// Master.mu guards the state of the whole package. Functions that require it have names ending in
// Locked. Some types, such as task and worker, are only used under the lock. Their comments say
// "Master.mu guards it", and their methods omit the suffix. To wait, these functions return a
// pause instead of releasing the lock. The exception is Master.waitLocked (master_lock.go).
//
// After changing the scheduler's state, call Master.scheduleLocked before releasing the lock,
// usually through Master.scheduleAndUnlock. In tests, releasing the lock checks the invariants
// (master_invariants.go).
//
// Messages are sent under the lock, because links buffer them and never block. Anything that can
// block, such as dialling or downloading files, runs in a goroutine that Close waits for.
package master
