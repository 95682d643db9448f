// Package budget limits the disk space that an agent's caches use together, and decides which
// entries to evict.
//
// Each Cache can list its entries and remove one. The Budget sees the entries of all caches, and
// removes the least recently used first, so an unused image can make room for an input. Entries
// that are in use are never removed, and don't count towards the limit.
//
// Trim keeps the unused entries within the limit. MakeRoom removes more of them when the disk is
// full. Entries that exist nowhere else can be protected, and are then removed last (protect.go).
//
// # Attempts
//
// A worker calls Begin for each attempt (one execution of a task) that may use the disk. The
// returned context carries the Attempt to the caches.
//
//   - A cache hands its holds on entries to ReleaseAfterRun. Entries that the tasks of one job (a
//     run) share then stay in use between those tasks, however large they are (run.go).
//   - A program's writes can't wait for space to be freed. So the Budget watches the free space
//     while attempts run, and helps to decide whether a full disk caused a failure (pressure.go).
//
// # Failures for lack of space
//
// A program is considered to have failed for lack of space in any of these cases:
//
//   - The disk is full when it fails.
//   - Entries were removed to keep space free during its last 2 s, which may hide a full disk.
//   - It reports "No space left on device" on standard error, and less than 1 GiB was free while it
//     ran.
//
// # Work directories
//
// Idle work directories are entries too (package laidout). Such a directory is removed if it is
// still in use by a process that started after its task began. If the worker isn't allowed to
// inspect a new process, it moves the files to new directories, and drops the files that are open
// for writing. The worker trusts change times only if a test with a memory map succeeds (package
// changes).
package budget
