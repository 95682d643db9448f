// Package budget decides which entries of an agent's caches stay on its disk. It is not part of the stable API.
//
// Each Cache knows its entries and how to remove one. The Budget sees the entries of all caches, and removes the least
// recently used one first. It never removes an entry that is in use, and such an entry does not count.
//
// Trim keeps the unused entries within the limit. MakeRoom removes further ones when the disk is full.
package budget
