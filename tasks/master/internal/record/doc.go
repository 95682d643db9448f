// Package record defines what a master stores in its journal, and reads it back.
//
// Each record has a kind and an id (record.go). Its value is a version byte and a struct in msgpack. The names of the
// fields are a part of the format: fields may be added, but not renamed or removed.
//
//   - run.go: a submission, the progress of its start, and its totals once it has ended
//   - change.go: the hold, the priority and the limits that a run got after its submission
//   - block.go: the tasks of a durable batch
//   - attempt.go: the newest attempt of a task, with the attempts before it
//   - pastoutput.go: the output of attempts that did not count
//   - end.go: results
//   - extremes.go: the slowest and the largest tasks of a batch
//   - transcript.go: the whole output of a task whose result has only a part
//   - delivery.go: the files that a client has received
//   - note.go: what has happened to the results of an ended run; what stays of a removed job
//   - reusable.go: a result for later tasks with the same key
//   - checkpoint.go: the saved copies of the checkpoint of a task
//   - limit.go: the starts that a rate limit counts
//   - version.go: the release that a run needs, and the version of its record
//   - index.go: the index of the tasks that ended without success
//
// A Scanner walks the records of one kind. ReadQueue counts the open tasks in a journal that no master uses.
//
// # Kinds
//
// An id has 16 bytes. The table also has the kinds that workers and keepers store in a journal.
//
//	kind     id                  contents
//	1        run                 the submission
//	2        task                its newest attempt, until the task has ended
//	3        task                its result
//	4        task                the reason to stop it
//	5, 6, 7  task                empty: it has failed, was cancelled, is lost
//	8        run                 its totals, once it has ended
//	9        zero                says that kinds 5 to 7 exist for all such tasks
//	10       task or run         the time at which its files were fetched
//	11       first task          a block of the tasks of a batch
//	12       task of a block     the files that are kept for it
//	13       run                 the sum of its changes
//	13       zero                marks a backup from which no master has started; releases up to 7 ignore it
//	                             (tasks/master/journal_backup.go)
//	14       task                the two copies of its checkpoint, its position in the job, and the tasks that
//	                             repeat it
//	15       task                the output of its attempts that did not count
//	16       a counter           a worker's result that its master has not acknowledged (tasks/worker/outbox.go)
//	17       task and attempt    a worker's newest copy of a checkpoint, while its master is away
//	                             (tasks/worker/checkpoint_record.go)
//	20       first run of a job  the ids of the jobs of other nodes that take its files; releases up to 4 ignore it
//	                             (tasks/master/files_consumers.go)
//	21       run                 the output of its setups; releases up to 4 ignore it
//	                             (tasks/master/prepare_setuplogs.go)
//	22       task                the blobs with its whole output, in the format of
//	                             tasks/master/internal/output/transcript.go; releases up to 5 ignore it
//	                             (tasks/master/output_transcripts.go)
//	23       task or run         delivered files, which kinds 10 and 12 list as removed; releases up to 5 do not
//	                             remove them (tasks/master/internal/retention/delivered.go)
//	24, 25   key                 a result of -reuse: its blobs; its end, as in kind 3. Kind 25 with the zero id is
//	                             the secret of the keys. Releases up to 5 ignore both
//	                             (tasks/master/reuse_storage.go)
//	26       run                 the slowest and the largest tasks of a batch. Releases up to 5 ignore it
//	                             (tasks/master/status_usage.go)
//	27       run                 when and why it has lost bulk, and whether it was read. Releases up to 6 ignore it
//	                             (tasks/master/internal/retention/notes.go)
//	28       run                 the trace of a removed job: its name, owner and key. Releases up to 6 ignore it
//	                             (tasks/master/internal/names)
//	29       run                 the attempts that a followed batch has recorded ahead. Releases up to 6 ignore it
//	                             (tasks/master/journal_reservation.go)
//	30       its own             a recent start under a rate of -limit, since release 10
//	                             (tasks/master/limit_journal.go)
//	32       zero                the total uptime, which measures the age of records (tasks/store/uptime)
//	48       half of a hash      a file of a replica (agent/internal/keeper/storage.go)
//	64       zero                the state of a replica, as JSON
//	65       zero                the vote of Raft
//	66       index               an entry of the log that is not applied yet
//
// # Versions
//
// Unless it is empty, a value of a master or a worker begins with one of these versions:
//
//	1            all records but the following
//	2            a stored batch, and the results of its tasks
//	3            a run that needs release 3 or 4, such as one with a start, a pace, resources or a setup
//	4            a block from 8 KiB on, compressed by DEFLATE
//	5 and above  a run that needs the release with that number
//
// The record of a run has the version that its options and all its tasks need, including the tasks in blocks.
// tasks/store/release/features.go has the release of each feature. A run that needs release 4 begins with a second
// entry Options, which release 3 cannot decode.
//
// A successful map -pipe is a stored batch with totals and without blocks. It has version 7, because an older release
// would wait for its results.
//
// A run also needs the release of the jobs that it waits for. Releases in the option Start has their numbers.
//
// An agent that cannot read a record of a run sets the run and its rounds aside. No task starts, and the records and
// their files stay on disk. So do the jobs that the run waits for or repeats. This relies on three rules for all later
// releases:
//
//   - A record names a blob in hexadecimal, and is plain or compressed by DEFLATE after its first byte.
//   - The record of a run keeps the fields Tasks, Options and Start, without compression.
//   - New kinds of a master's records are 22 to 31.
//
// # The record of a run
//
// The record of a run has the submitted options, among them Start, Pace, Key and Grace, and these parts:
//
//   - Start has the progress of a run that had to wait: whether it still waits, the jobs that have ended, their files,
//     and the workers that were missing or left out. For a schedule it has the last time, run and result, and counts
//     the times without a run.
//   - Round, in the options of a retry, has the first run of the job, the number of the round, and the positions of the
//     repeated tasks.
//   - List names a blob with all tasks of a followed batch, in the format of schema.ListRequest. It is removed when the
//     batch ends with all of them. Otherwise one round gets the rest, at the positions from Round.FirstNew on.
//   - Blocks counts the blocks of a detached batch, so that the agent can tell which run an unreadable block belongs
//     to.
//   - Why is the reason for which the agent has cancelled a batch, and Cause is its code. Results and past attempts
//     have an optional Cause too. Releases up to 4 skip it, and the cause of their records is read from the text.
//   - StartFailed marks a past attempt whose worker could not start the task. Releases up to 6 skip it.
//   - Unfetched says that a task of a detached batch has made files. Without it, they are protected after a restart
//     only if a later task makes files too.
//
// scagent change writes kind 13, which has Held, Priority, AtOnce, Limits, and the time of the last release in Released.
// Only Limits is also copied to the options in the record of the run, because that is where release 10 reads it.
package record
