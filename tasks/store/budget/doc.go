// Package budget decides which entries of an agent's caches stay on its disk. It is not part of the stable API.
//
// Each Cache knows its entries and how to remove one. The Budget sees the entries of all caches, and removes the least
// recently used one first. It never removes an entry that is in use, and such an entry does not count.
//
// Trim keeps the unused entries within the limit. MakeRoom removes further ones when the disk is full.
//
// # Attempts
//
// A worker calls Begin for each attempt that may use the disk. Its context then carries the Attempt to the caches.
//
//   - A cache passes its holds to ReleaseAfterRun. So what the tasks of a run share stays in use between them, whatever
//     its size (run.go).
//   - The writes of a program cannot wait for room. So the Budget checks the free space while attempts run, and helps
//     to decide whether a failure came from a full disk (pressure.go).
//
// # Failures for lack of space
//
// A program has failed for lack of space in any of these cases:
//
//   - The disk is full when it fails.
//   - Entries were removed in its last 2 s to keep space free, which may hide a full disk.
//   - It reports "No space left on device" on standard error, and less than 1 GiB was free while it ran.
//
// # Work directories
//
// Idle work directories are entries too (package laidout). One is removed if a process that has started since its task
// began still uses it. If the worker may not inspect a new process, it moves the files to new directories, and drops
// those that are open for writing. The worker trusts change times only if a trial with a memory map succeeds (package
// changes).
package budget
