// Package rules decides what a master keeps of ended jobs. It has no state, no clock and no I/O.
//
//  1. A job consists of a small record and its bulk, which means its files, large values and long
//     output.
//  2. Records are removed by age and number, or if they alone exceed the size limit or fill the
//     disk (records.go).
//  3. When space is short, bulk is removed, delivered data before unread data. Nothing is removed
//     if that can't help (bulk.go).
//  4. A detached job's results are kept for seven days, and a schedule's last run is kept until the
//     next one (job.go).
//  5. A command that needs removed bulk fails, and reports when and why the bulk was removed.
//  6. A project's delivered results are removed when a later job's are delivered, and only its last
//     few failures keep their inputs (projects.go in package retention).
//
// Unfetched files are never removed to make space for others. New tasks wait instead.
//
// # Exceptions
//
// When a limit is exceeded, the oldest job is removed first, with these exceptions:
//
//   - The record of the newest job is kept, whatever its size.
//   - Failed jobs are kept longest, as long as they use at most half of the limit.
//   - If large records exceed the size limit, much smaller ones are kept, because removing them
//     would free little.
//
// Fetching files doesn't shorten the time for which they are kept in these cases:
//
//   - The fetch comes from another user or host. The files are kept for ReaderAge, unless the disk
//     is full.
//   - Their job hasn't succeeded, so a retry may need them.
//   - A later job uses them as inputs, and hasn't succeeded. That job may belong to any master, but
//     must have been submitted before the fetch. While its master is unreachable, it is treated as
//     running.
//
// In the last two cases, the files survive a full disk only if such a later job was open at the
// time of the fetch.
//
// On a keeper, delivered results never take more space than remains free. For example, if 6 GiB
// would be free without them, they take at most 3 GiB.
//
// # Output
//
// The complete output of all tasks may use whatever part of the size limit the jobs leave, and
// always at least half of that limit. It must also leave its own size plus Reserve free on the
// disk. With 1,016 MiB of free space, for example, it takes at most 500 MiB.
//
// When this share is used up, output that was cut, was already read or belongs to an Overdue run is
// removed to make space for a running task's output. That stops once the task has half of the
// share, so a task that prints endlessly can't evict the output of all others.
package rules
