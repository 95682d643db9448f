// Package laidout keeps work directories with their inputs, so that the next task needs only the difference. It is not part of the
// stable API.
//
// A Plan lists what an attempt must find. This package removes what does not belong there, and the caller writes what is missing:
//
//	pass, err := cache.Admit(ctx, request) // waits for an idle directory, or for room for a new one
//	d := pass.Dir              // without the entries that differ from the plan
//	d.MoveTo(path)             // the attempt has a path of its own
//	d.Lacks(name)              // the caller writes these entries
//	d.Seal()                   // sets the modes, times and owners of directories, and records the state
//	d.Return(ctx)              // after the task: removes what package changes finds
//
// So the same steps repair a directory after a task, and bring it to the next version of its inputs. Only the compiled
// modules of a Python environment can stay, see bytecode.go.
//
// A task pays for what it touches. The entries that tasks share are planned once (Plan.SetBase), and each step visits only the
// names that differ (Dir.pending). On Linux, the kernel reports what a task has touched, see package changes.
//
// A directory serves one owner. After any doubt it is removed, such as after an error, or if a process may still use it. The
// records are only in memory, and the directories lie among the other work directories. So no later agent uses them.
//
// # Many slots
//
// Each running task needs its own copy of its files. A task waits for one (admission*.go) rather than fill the disk, and only a few
// large copies are made at a time. So the first task starts early, and later ones mostly get the directory of a task that has just
// ended. Where the file system can clone files, the copies share their blocks (originals.go).
//
// # When inputs are written again
//
// A directory is reused only through the same master, and while the disk has space for another copy. It is removed after a
// task that was stopped or killed. Inputs are written for each task if they lie on top of an overlay or a new clone, and on
// the BSDs. An interpreter that stays running between calls keeps its own directory.
//
// After each task, the worker examines the processes that have started meanwhile. To renew a directory, it moves all files
// to new directories, which cuts such a process off.
//
//   - On Linux, the directory is removed if a new process uses it. A process of another running task is examined only if it
//     was working in the directory when a search first met it. So busy slots add no cost, see package proctable.
//   - It is renewed if a new process does not show its open files, and has the task's user, descends from a process of that
//     user, or has detached itself, like a daemon that sudo has started.
//   - With hidepid, it is also renewed if the worker cannot tell which process ids are new. That happens with subset=pid,
//     and if the host has used half of kernel.pid_max during the task.
//   - On macOS, it is removed if a new child of process 1 has the task's user.
package laidout
