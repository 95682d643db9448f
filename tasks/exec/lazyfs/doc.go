// Package lazyfs shows a snapshot as a read-only file system, and fetches each file when a task opens it. It is not part of the
// stable API.
//
// # Processes
//
// All tasks of one snapshot and master share a view, so the kernel caches its entries and pages for them. A helper process, the
// server, mounts it through FUSE in namespaces of its own. It hands out copies of the mount, which the sandbox of a task takes as
// its lowest layer. The server asks the agent for each content, and gets the path of a blob.
//
// The agent cannot be the server. It looks at the files of a task, and a killed process that waits for itself never ends. The server
// exits with the agent, and that ends the mount.
//
// # Failures
//
// A program cannot tell a failed read from a missing file, and may go on with a wrong result. So no program gets an error. Its
// system call waits until the content has arrived, or until its process is killed. If the Source gives up, the agent finds the task
// of the process, records the failure in its Use, and kills it. If the server dies, that applies to all tasks of the view.
//
// # Missed paths
//
// The server tells the agent each lookup that fails outside the directories of the distribution, and the next result of the run reports
// it. The kernel remembers these answers, so only the first tasks pay for that. It must forget them when a task of another run begins.
//
// # Fetching ahead
//
// Each file costs a round trip. So the server announces the libraries that a program names, and the small neighbours of files that
// are opened in numbers (ahead_linux.go). The Source adds what other tasks of the run have read.
package lazyfs
