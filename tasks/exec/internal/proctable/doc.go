// Package proctable tracks which processes on a Linux host have started since a given moment.
// Workers use it to search for survivors, which are processes that a task has left running. All
// tasks share one table, so a search can skip older processes and the processes of other tasks.
//
//	start := proctable.Now()
//	// run the task
//	newer, ok := proctable.Since(start)
//
// # Updates
//
// The kernel assigns process ids in increasing order. So an update usually just reads the latest id
// and adds all the ids since the previous update, without listing /proc. It lists /proc only if it
// can't rely on that range of ids:
//
//   - The kernel doesn't expose its counters, or /proc belongs to another namespace.
//   - There are more than 1,000 new ids, or the ids have restarted from the lowest one.
//   - The ids may have wrapped all the way around. That takes at least a quarter of a second, or
//     longer with a high kernel.pid_max. After that time, the range is trusted only if the number
//     of forks in /proc/stat is small and accounts for all the new ids.
//
// It also lists /proc once a minute, and whenever the table has doubled in size, to forget the
// processes that have ended.
//
// In case of doubt, a process is treated as new. The inode number of its directory in /proc
// distinguishes a process from an earlier one with the same id.
//
// # Claims
//
// The first search that encounters a process works out which running programs it belongs to, and
// stores the answer as its Claim. Later searches use the claim, so a task's process is examined only
// once, however many other tasks end while it runs. A process that belongs to no program is
// examined again if it has used processor time since.
package proctable
