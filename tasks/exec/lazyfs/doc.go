// Package lazyfs mounts a snapshot of the submitter's software (-image mine) as a read-only file
// system, and downloads each file when a task opens it.
//
// # Processes
//
// All tasks with the same snapshot and master share one mount, called a view, so they also share
// the kernel's caches of its entries and pages. A helper process, the server, mounts the view
// through FUSE in its own namespaces. It hands out copies of the mount, which a task's sandbox uses
// as its lowest layer. The server asks the agent for each file's content, and gets back the path of
// a blob.
//
// The agent can't be the server itself. It accesses the files of tasks, so it would end up waiting
// for itself, and a process that is killed in that state never exits. The server exits when the
// agent does, which ends the mount.
//
// # Failures
//
// A program can't tell a failed read from a missing file, and might carry on to a wrong result. So
// programs never get an error. The system call blocks until the content has been downloaded or the
// process is killed. If the Source gives up, the agent finds the task that the process belongs to,
// records the failure in the task's Use, and kills the task. If the server dies, the agent does
// this for all tasks of the view.
//
// # Missed paths
//
// The server tells the agent about each lookup that fails outside the Linux distribution's own
// directories, and the path is reported with the run's next result. The kernel caches failed
// lookups, so only the first tasks pay for this. The cached failures are invalidated when a task of
// another run begins.
//
// # Fetching ahead
//
// Each file costs a round trip. So the server asks in advance for the libraries that a program
// links to, and for the small files in a directory from which several similar files have been
// opened (ahead_linux.go). The Source adds the files that the run's other tasks have read.
package lazyfs
