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
package budget
