// Package filetimes chooses the modification times that a project's files get on a worker which
// keeps a build directory between jobs.
//
// Tools such as make rebuild a product if its source is newer. A kept product has the time at which
// the worker wrote it, and a source arrives with the time at which the user saved it. Those times
// can't be compared. If the user saves main.c at 12:01, while a job that was submitted at 12:00 is
// running, and that job compiles the old main.c at 12:02, the next job would skip the edit. Clocks
// that disagree have the same effect.
//
// So each worker keeps a Record of the files that its last job had, and dates them as if it had
// been editing its own copy:
//
//   - An unchanged file keeps the time that it had in the last job.
//   - An edited file is later than anything that a task with the old version can have written. It is
//     in a later second if one has begun, and always with Job.WholeSeconds. If the user's time meets
//     that condition and isn't in the future, it stays.
//   - A file that the user gave an older time than the version it replaces keeps that time, unless
//     Record.HasCacheDirs is set.
//   - A result that comes back in the next upload gets the time at which the task wrote it.
//   - Files stay in the order of their uploaded times, because the project may contain build products too.
//
// A Store keeps the record on disk. Record.Plan, which makes the decisions, does no I/O and reads no clock.
package filetimes
