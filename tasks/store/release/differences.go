package release

// This file lists the smaller differences of older nodes, by release. Most have no row in features.go, and users need do nothing
// about them but upgrade. docs/upgrade-notes.md has those that can lose data or surprise a user.
//
// Workers:
//
//   - Up to 8: -reuse doesn't keep the results of commands that need bash. The worker returns no repositories, and reports
//     neither unfinished files nor a script's missing programs; the same goes for any worker under such an agent or keeper.
//     -image mine reports missed files only if workers and keepers have release 9 or later.
//   - Up to 7: With -out, the mtime decides whether the user has changed an input, and an open log is saved and replaced.
//     The worker receives a project's changes, including its own results, in parts of about 1/16, and sends results whole.
//     It reports no builds. Only its last checkpoint copy includes the output, so a lost task lacks its earlier lines. A task
//     sends at most 256 KiB of output per round trip, as does any task of such a master. A Dask graph starts its own Python
//     there, and while such a worker is in the pool, all large values of graphs are files. Without a project, setup, image
//     or -git, the caller's Python modules have no files, so Numba can't cache.
//   - Up to 6: All inputs are rewritten for each task, and the results of an ended executor stay in the cache.
//   - 6: The names of a checkpoint's earlier results aren't recorded, so losing them causes only a warning, and losing output
//     causes none. A lazy Python result returns to the caller if the call has outputs.
//   - Up to 5: map -git can miss a new tag. There is no hint about a missing -out, and a bracket in -out must be written \[.
//     Running attempts still count as followed after change -detach. A task with a checkpoint prefers a newer worker with a
//     free slot; once it has earlier results, it waits for one, unless none matches.
//   - 5: Only the memory of the largest process is reported, and fetching and setups count as waiting. A Python call must
//     create its outputs. The worker keeps calls that it can't load, and reports no discarded files. A Node.js result above
//     190 MiB fails with too_old. Lazy results return to the caller, also if only the agent is this old.
//   - Up to 4: status shows no CPU time or memory, and environment="mine" doesn't work. The worker runs an image's lowest ARM
//     level, and caches the blocks of -pipe. Temporary files and results go through the master, and no inputs come from the
//     caches of peers. Without a master, a task blocks after 256 KiB of output. Fair share counts tasks instead of slots. A task
//     doesn't move while it is being prepared, the transfer of inputs counts against -timeout, and images show the phase setup.
//   - Up to 3: A cancelled task returns no files, and a stopped task is killed when its master reconnects. Files are sent whole
//     and uncompressed. The mtime decides whether a task has changed an input that matches -out.
//   - 3: Inputs are forwarded to other workers with a lag of 4 MiB, so smaller ones come from the master.
//   - 2: No inputs are forwarded, and task metadata is ignored.
//
// Masters, including the leader of the keepers:
//
//   - Up to 7: Shell commands don't choose workers by the programs that they need.
//   - Up to 6: A restart removes a successful -pipe job. Owners are known only by their current host name. retry takes no new
//     command for submit -file or a single function. -reuse gives no reasons, misses new tags, and uses the results of removed
//     hosts. A job name is looked up among the newest 10,000 jobs, and may resolve to an older job. After 1 GiB of inputs, map
//     sends more only when a task prints or ends. scagent keep doesn't report the keepers' limits. For jobs from such a master
//     or command, retry knows only placeholders in braces, and drops numbers that have no column.
//   - Up to 5: Results follow fewer symlinks, and -in ID:DIR drops empty directories. -secret-env doesn't report hosts with a
//     worker token. tasks -pool omits the master's jobs, and status has no report. attach fails above 1 MiB of output.
//     Checkpoints lack earlier results. A fetch with a pattern also transfers the files below 1 MiB. "last" and names may
//     resolve to a run of a schedule. A task that fails on a full disk doesn't move. An interrupted map -pipe can count as done.
//   - 5: If one temporary file can't be recreated, all tasks that wait for that job's files fail. Above 1,000 tasks, the slowest
//     tasks and the peak memory come from a sample.
//   - Up to 4: A submission fails if the leader is lost during the upload. The master keeps no files for later jobs, and doesn't
//     announce its own later jobs. logs shows only failed setups. Unavailable workers still start its tasks of -on, -all and
//     -where. Tasks don't move before they start, and fair share counts tasks. Jobs keep waiting for those of a removed host.
//     The output of earlier attempts isn't stored, and repeated output is omitted even with -retry. map -halt fails if an
//     input that can't be sent would count for the halt. GET /v1/tasks/ID/outputs answers bad_method.
//   - Up to 3: Jobs have no owner, so cancel -mine skips them. On the master's host, a retried job is reachable only by the ids
//     of its rounds.
//   - 3, as leader: Each retry is a separate job, and a time zone that only a TZ rule describes is rejected.
//   - 2: The retry delay that a function requests is ignored.
//
// Other members and commands:
//
//   - fetch and attach up to release 6 reject a result that changes an uploaded file.
//   - Temporary files that pass through an agent of release 5 lose their times and empty directories. Each takes a request,
//     and a task gets about 6,000 at most.
//   - If an older host without an agent uses an invitation, each of its requests counts as one use.
//   - If two removals have split a pool and the other part has only releases up to 5, doctor reports secret-differs. The
//     remedy is the same as for a split.
//   - Fetching a checkpoint needs a local agent of release 5 or later.
//   - With release 5 on either end, exec and forward stop as soon as the peer is declared failed.
//   - A command of release 4 sends no ENTRYPOINT, CMD, WORKDIR or USER, so its retry -image of an -entrypoint job is refused.
//   - In Python, need, slots, timeout and retry of pool.options require release 6 on the caller's host.
//   - Agents up to release 4 give only the fields reason and code. api.FillOlder derives the others from the text, except
//     left_out_workers, and most reasons for waiting become "other".
//
// After a downgrade:
//
//   - 6 keeps the files of the jobs that it skips, and the jobs that these wait for. As leader it yields to a newer keeper, and
//     their tasks then continue.
//   - 4 unpacks images and clones repositories again.
//   - 3 shows each retry as a job, and doesn't remember keepers that are off.
//   - 2 counts the age of a run from its end instead of its fetch, and deletes partial downloads.
