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
// # Output
//
// The whole output of all tasks may use the part of the limit of bytes that jobs leave, and at least half of that limit. It
// must also leave its own size and Reserve free on the disk: of 1,016 MiB of free space, it takes at most 500 MiB.
//
// When this share is used up, output that was read or cut is removed to store that of a running task. That stops once the
// task has half of the share, so an endless task cannot remove the output of all others.
package rules
