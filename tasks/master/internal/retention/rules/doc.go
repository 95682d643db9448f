// Package rules decides what a master keeps of ended jobs. It has no state, no clock and no I/O.
//
//  1. A job has a small record, and bulk: its files, large values and long output.
//  2. Records go by age and number, or if they alone exceed the limit or fill the disk (records.go).
//  3. Lack of bytes removes bulk, delivered before unread, but nothing that cannot help (bulk.go).
//  4. What a detached job has made waits seven days, and the last run of a schedule waits for the next (job.go).
//  5. A command that needs removed bulk fails, and says when and why it went.
//
// Unfetched files never make room for others; further tasks wait instead.
//
// # Exceptions
//
// Above a limit, the oldest job is removed first, with these exceptions:
//
//   - The record of the newest job stays, whatever its size.
//   - Failed jobs stay longest, as long as they take at most half of the limit.
//   - If large records exceed the size limit, much smaller ones stay, because their removal would free little.
//
// A fetch does not shorten the time for which files stay in these cases:
//
//   - It comes from another user or host. The files stay for ReaderAge, unless the disk is full.
//   - Their job has not succeeded, so a retry may need them.
//   - A later job has them as inputs, and has not succeeded. That job may belong to any master, but must be submitted
//     before the fetch. While its master is away, it counts as running.
//
// In the last two cases, the files survive a full disk only if such a later job was open at the fetch.
//
// Delivered results never take more space on a keeper than remains free: at most 3 GiB, if 6 GiB would be free without
// them.
//
// # Output
//
// The whole output of all tasks may use the part of the limit of bytes that jobs leave, and at least half of that limit. It
// must also leave its own size and Reserve free on the disk: of 1,016 MiB of free space, it takes at most 500 MiB.
//
// When this share is used up, output that was read or cut is removed to store that of a running task. That stops once the
// task has half of the share, so an endless task cannot remove the output of all others.
package rules
