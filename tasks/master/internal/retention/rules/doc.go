// Package rules decides what a master keeps of ended jobs. It has no state, no clock and no I/O.
//
//  1. A job has a small record, and bulk: its files, large values and long output.
//  2. Records go by age and number, or if they alone exceed the limit or fill the disk (records.go).
//  3. Lack of bytes removes bulk, delivered before unread, but nothing that cannot help (bulk.go).
//  4. What a detached job has made waits seven days, and the last run of a schedule waits for the next (job.go).
//  5. Unfetched files never make room for others; further tasks wait instead.
package rules
