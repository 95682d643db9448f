// Package laidout caches work directories with their inputs in place ("laid out"), so that the next
// task only has to write what differs.
//
// A Plan lists the entries that an attempt expects to find in its directory. This package removes
// whatever doesn't belong there, and the caller writes what is missing. In outline:
//
//	cache.Claim(ctx, need) // before any download: sets disk space aside
//
//	// Wait for an idle directory, or for a turn to fill a new one.
//	pass, err := cache.Admit(ctx, request)
//	d := pass.Dir  // entries that differ from the plan have been removed
//	d.MoveTo(path) // moves the directory to the attempt's own path
//	d.Lacks(name)  // tells the caller which entries to write
//	d.Seal()       // sets the modes, times and owners of directories, and records the state
//	d.Return(ctx)  // after the task: removes what the task changed
//
// The same steps repair a directory after a task and update it to the next version of its inputs.
// Of the files that a task creates, only the compiled modules of a Python environment can stay
// (bytecode.go).
//
// Repairing a directory needs no mounts, and a task can't tell the result from a new directory. The
// code that fills a new directory also writes the missing files, so the same rules apply to both.
// An overlay would also reveal what a task has touched, but without root, a task couldn't rename a
// directory in it.
//
// The cost of a task depends on what it touches. Entries that tasks share are planned once
// (Plan.SetBase), and each step visits only the names that differ (Dir.pending). On Linux, the
// kernel reports what a task has touched, through package changes.
//
// A directory serves only one job owner. It is removed whenever its state is in doubt, for example
// after an error or if a process may still be using it. The records are kept only in memory, and
// the directories are stored among the other work directories, so a restarted agent never reuses
// them.
//
// # Many slots
//
// Each running task needs its own copy of its files. A task waits for a copy (admission*.go) rather
// than fill the disk, and only a few large copies are made at a time. So the first task starts
// early, and later ones mostly get the directory of a task that has just ended. Where the file
// system can clone files, the copies share their blocks (originals.go).
//
// # When inputs are written again
//
// A directory is reused only for tasks from the same master. It is emptied first if the next task's
// own inputs don't fit on the disk next to the old files, and it is removed after a task that was
// stopped or killed. Inputs are written afresh for each task if they go on top of an overlay or a
// new clone, and on the BSDs. An interpreter that keeps running between calls keeps its own
// directory.
//
// After each task, the worker examines the processes that started while the task ran, and may
// remove or renew the directory. Renewing moves all the files into new directories, so that such a
// process can no longer reach them.
//
//   - On Linux, the directory is removed if a new process is using it. A process of another running
//     task is examined only if it was working in the directory when a search first encountered it,
//     so busy slots add no cost (package proctable).
//   - The directory is renewed if the open files of a new process can't be inspected, and that
//     process runs as the task's user, descends from a process of that user, or has detached
//     itself, like a daemon started by sudo.
//   - With hidepid, it is also renewed if the worker can't tell which process ids are new. That
//     happens with subset=pid, or if the host used half of kernel.pid_max during the task.
//   - On macOS, it is removed if a new child of process 1 runs as the task's user.
package laidout
