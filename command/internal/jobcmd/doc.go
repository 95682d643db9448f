// Package jobcmd implements the commands that inspect or change submitted jobs: tasks, status, logs,
// attach, wait, fetch, cancel, change, forget, exec and forward. Each command is in a file named
// after it. ids.go resolves the job IDs and names that they take as operands.
//
// The API calls one submission a run, and so does much of this package. Users know it as a job.
//
// # The figures that status shows
//
// CPU time is the user and system time of the task's processes, and of the children that they have
// waited for. The percentage is their CPU use over a quarter of a second. Memory is resident
// memory. For a task that has ended, child processes that were killed count only up to the first
// signal.
//
// # Forwarded connections
//
// For each connection that forward accepts, the worker tries 127.0.0.1 and then [::1]. Either side
// can close its direction and keep reading. A connection that is cut short gets a TCP reset (see
// docs/reference/debugging.md). It is also reset if:
//
//   - with -private, the connecting program closed it before its user could be checked;
//   - the attempt has ended, and no byte has moved for 1 to 2 minutes;
//   - the attempt has ended but another program keeps the connection open, and the worker has
//     waited 5 s for more data or has read another 64 MiB.
//
// If only the network path between the two agents is cut, connections end when TCP gives up. That
// takes about 150 s on an idle connection.
package jobcmd
